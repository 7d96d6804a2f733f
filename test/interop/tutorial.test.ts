// Runs docs/start/tutorial.md on three machines in namespaces, with simulated BMCs.
// The package is not installed, and no systemd runs. The BMCs record their commands, but do not cut any power,
// and the watchdogs reset nothing.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { ROOT, readPage } from "../docs/pages.ts";
import type { Cluster } from "../lab/cluster.ts";
import { POWER_MARKER } from "../lab/machine.ts";
import { assertHealthy, assertHealthyWhenUntidy, recipeMachines } from "../lab/recipes.ts";
import { requires } from "../lab/requires.ts";
import { PATIENT, Walkthrough } from "../lab/walkthrough.ts";
import { LAB } from "./fence-harness.ts";

const skip = requires("namespaces", "overlays", "../shared/lab", {
  python3: "python3",
  nginx: "nginx-light",
  memcached: "memcached",
  curl: "curl",
});

/** The IPMI command Chassis Control with the argument "power down". */
const POWER_OFF = /netfn 00 cmd 02 data 00/;

/**
 * The simulator listens only on loopback, so every machine gets its own copy of each BMC. Returns a function that reads
 * a BMC's logs.
 */
async function startBmcs(t: TestContext, cluster: Cluster): Promise<(node: string) => string> {
  const directory = mkdtempSync(join(tmpdir(), "systole-tutorial-"));
  const simulator = join(LAB, "bmc-sim");
  const copies = cluster.nodes.flatMap((host) =>
    cluster.nodes.map((target) => ({ host, target, name: `${target.name}-on-${host.name}` })),
  );
  t.after(() => {
    for (const { name } of copies)
      spawnSync(simulator, ["stop", name], { env: { ...process.env, LAB_DIR: directory } });
    rmSync(directory, { recursive: true, force: true });
  });
  for (const { host, target, name } of copies) {
    const options = `--engine py --addr 127.0.0.${100 + target.id} --port 623 --user fencing --password my-password`;
    await cluster.sh(host, `LAB_DIR=${directory} ${simulator} start ${name} ${options}`);
  }
  return (node) =>
    copies
      .filter(({ target }) => target.name === node)
      .map(({ name }) => readFileSync(join(directory, "bmc", name, "log"), "utf8"))
      .join("");
}

/** Each machine has its own /run. */
const WATCHDOG = "/run/watchdog";
const WATCHDOG_FLAGS = `--set watchdog.device=${WATCHDOG}`;

async function startWatchdogs(cluster: Cluster): Promise<void> {
  for (const node of cluster.nodes)
    await cluster.sh(node, `mkfifo ${WATCHDOG}; setsid -f cat <>${WATCHDOG} >/dev/null 2>&1`);
}

/** Fills in the BMCs' addresses and the watchdog, whose timeout must allow for the lab's detection timeout. */
function adapt(script: string): string {
  return script
    .replace(/192\.0\.2\.(10[123])/g, "127.0.0.$1")
    .replace(/cluster (init|join) \S+/, `$& ${WATCHDOG_FLAGS}`)
    .replace("systole fence-device create watchdog", "systole property set stonith-watchdog-timeout 60s; $&");
}

/** Runs a script with the host name of that machine and the default control socket. */
function runOn(cluster: Cluster, machine: string, script: string): Promise<string> {
  if (machine === "client") return cluster.sh("client", script);
  const node = cluster.node(machine);
  const quoted = `'${`hostname ${machine}\ncd ${node.directory}\n${script}`.replaceAll("'", `'\\''`)}'`;
  // The variable lets the harness find and kill the node when the test ends.
  const environment = `env -u SYSTOLE_SOCKET SYSTOLE_POWER_DOMAIN=${cluster.directory}/${machine}`;
  return cluster.sh(node, `${environment} unshare --uts bash -euo pipefail -c ${quoted}`);
}

/** Like `runOn`, for a script that may fail. */
function runner(cluster: Cluster, machine: string) {
  return (script: string) => cluster.attempt(cluster.node(machine), `unset SYSTOLE_SOCKET; ${script}`);
}

test("the tutorial leads from empty machines to a failover that a client sees", { skip }, async (t) => {
  const machines = await recipeMachines(t);
  const bmcLog = await startBmcs(t, machines);
  await startWatchdogs(machines);
  const page = new Walkthrough(machines, "docs/start/tutorial.md", (machine, script) =>
    runOn(machines, machine, adapt(script)),
  );

  const responses = await page.follow("tutorial");
  const onN2 = runner(machines, "n2");
  await assertHealthy(onN2);
  await assertHealthyWhenUntidy(onN2, "web-server", "/etc/nginx/nginx.conf", "worker_rlimit_nofile 2048;");

  responses.push(...(await page.follow("failure")));
  page.assertFinished();

  assert.match(responses.join(", "), /^Served by n2, Served by n[13]\s*$/);
  const active = responses.at(-1)?.match(/n\d/)?.[0] ?? "";
  const askCache = "printf 'version\\r\\nquit\\r\\n' | curl -s --max-time 9 telnet://127.0.0.1:11211";
  assert.match(await runOn(machines, active, askCache), /^VERSION /);
  assert.deepEqual(
    ["n1", "n2", "n3"].filter((node) => POWER_OFF.test(bmcLog(node))),
    ["n2"],
  );
});

/** The manual's inventory. In place of SSH, each host has an interpreter that enters its machine. */
function writeInventory(cluster: Cluster): string {
  let inventory = adapt(
    readPage("docs/topics/automation.md").blocks.find(({ language }) => language === "ini")?.text ?? "",
  );
  for (const node of cluster.nodes) {
    const python = `python-${node.name}`;
    const enter = cluster.enter(node).join(" ");
    cluster.addProgram(python, `${POWER_MARKER}=${node.directory} exec ${enter} /usr/bin/python3 "$@"`);
    inventory += `\n${node.name} ansible_python_interpreter=${join(cluster.directory, "bin", python)}`;
  }

  const file = join(cluster.directory, "hosts.ini");
  writeFileSync(file, inventory);
  return file;
}

test("the playbook builds the tutorial's cluster, and its second run changes nothing", {
  skip: skip || requires({ "ansible-playbook": "ansible-core" }),
}, async (t) => {
  const machines = await recipeMachines(t);
  await startBmcs(t, machines);
  await startWatchdogs(machines);
  for (const node of machines.nodes) await machines.sh(node, "apt-get install -y nginx-light");
  const variables = {
    bmc_password: "my-password",
    init_flags: PATIENT,
    watchdog_timeout: "60s",
    machine: `--node {{ inventory_hostname }} --address {{ address }} ${WATCHDOG_FLAGS}`,
    ansible_remote_tmp: join(machines.directory, "ansible"),
  };
  const flags = `-i ${writeInventory(machines)} -c local --skip-tags packages -e '${JSON.stringify(variables)}'`;
  // Runs the playbook, and resolves with the number of changed tasks on each host.
  const play = async () => {
    const output = await machines.sh(
      "client",
      `LC_ALL=C.UTF-8 ansible-playbook ${flags} ${ROOT}docs/start/tutorial.yml`,
    );
    return output.match(/(?<= changed=)\d+/g)?.map(Number);
  };
  // The coordinator writes its own records at any time, such as a minute after a resource's first start.
  const state = async () => {
    const { changes } = JSON.parse(await runOn(machines, "n1", "systole cib history --json --limit 1000"));
    const files = await runOn(machines, "n1", "sha256sum /etc/systole/{node.json,cluster.key}");
    return { files, changes: changes.filter(({ who }) => !who.startsWith("coordinator ")) };
  };

  assert.deepEqual(await play(), [8, 2, 2]);
  const before = await state();
  assert.notDeepEqual(before.changes, []);

  assert.deepEqual(await play(), [0, 0, 0]);
  assert.deepEqual(await state(), before);
  assert.match(await machines.sh("client", "curl -s http://192.0.2.10/"), /^Served by /);
  await assertHealthy(runner(machines, "n1"));
});
