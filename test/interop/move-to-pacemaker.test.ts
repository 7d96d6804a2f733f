// Migrates a Systole cluster to real Pacemaker with the commands of docs/topics/migrate.md. Its services keep running,
// also those of Systole's own agents.

import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { ROOT } from "../docs/pages.ts";
import { eventually } from "../eventually.ts";
import { PROGRAM, pairs } from "../lab/cluster.ts";
import { requires } from "../lab/requires.ts";
import { Testbed } from "../lab/testbed.ts";

const NODES = ["n1", "n2"] as const;

/** `crm_resource --wait` would wait for an hour. */
const COMMAND_TIMEOUT = "180s";
const STATE = "crm_mon -1rfA; crm_simulate -LR; tail -n 60 /var/log/pacemaker/pacemaker.log";

function primitive(id: string, provider: string, type: string, parameters: Record<string, string>): string {
  const monitor = `<operations><op id="${id}-op" name="monitor" interval="60s" timeout="60s"/></operations>`;
  const set = `<instance_attributes id="${id}-i">${pairs(id, parameters)}</instance_attributes>`;
  return `<primitive id="${id}" class="ocf" provider="${provider}" type="${type}">${set}${monitor}</primitive>`;
}

const CONFIGURATION = `<configuration>
<crm_config><cluster_property_set id="cib-bootstrap-options">${pairs("o", { "stonith-enabled": "false" })}</cluster_property_set></crm_config>
<nodes/>
<resources>
${primitive("script", "heartbeat", "anything", { binfile: "/bin/sleep", cmdline_options: "86391" })}
${primitive("plugin", "systole", "process", { program: "/bin/sleep", arguments: "86392" })}
<clone id="db-clone"><meta_attributes id="db-m">${pairs("db-c", { promotable: "true" })}</meta_attributes>${primitive("db", "systole", "stateful", {})}</clone>
</resources>
<constraints/>
</configuration>`;

function documentedScripts(): string[] {
  const page = readFileSync(join(ROOT, "docs/topics/migrate.md"), "utf8");
  const section = page.split("\n## ").find((text) => text.startsWith("Move to Pacemaker")) ?? "";
  return [...section.matchAll(/```sh\n(.*?)```/gs)].map(([, script = ""]) => script);
}

const skip = requires("namespaces", "../shared/lab", { corosync: "corosync", pacemakerd: "pacemaker", ip: "iproute2" });

test("services keep running while Pacemaker takes over", { skip }, async (t) => {
  const testbed = new Testbed("pacemaker");
  t.after(() => testbed.remove());
  const { directory } = testbed;
  const shell = (node: string, script: string) => {
    const prelude = `cd ${directory}; systole() { ${process.execPath} ${PROGRAM} "$@"; }`;
    // The nodes share this machine's /var/lib.
    const own = script.replaceAll("/var/lib/systole", join(directory, node));
    return ["bash", "-ec", `${prelude}\n${own}`];
  };
  const attempt = (node: string, script: string) =>
    spawnSync("env", ["NO_COLOR=1", ...testbed.login(node), "timeout", COMMAND_TIMEOUT, ...shell(node, script)], {
      encoding: "utf8",
    });
  const on = (node: string, script: string): string => {
    const { status, stdout, stderr } = attempt(node, script);
    if (status !== 0) assert.fail(`${script}: exit code ${status}: ${stderr}${stdout}\n${attempt(node, STATE).stdout}`);
    return stdout;
  };
  const until = (script: string, pattern: RegExp) => {
    const state = () => attempt("n1", script).stdout;
    return eventually(() => pattern.test(state()), `${script} shows ${pattern}`, { state });
  };
  const start = (node: string, script: string) =>
    spawn("env", ["NO_COLOR=1", ...testbed.login(node), ...shell(node, script)], { stdio: "ignore" });

  testbed.run("up", "2", "--token", "10000", "--no-pacemaker");
  on("n1", "systole key new cluster.key");
  for (const node of NODES) {
    const file = join(directory, `${node}.json`);
    on(node, `systole import /etc/corosync/corosync.conf --out ${file}`);
    const own = {
      stateDirectory: join(directory, node),
      keyFile: join(directory, "cluster.key"),
      persistTimeoutMs: 60_000,
    };
    writeFileSync(file, JSON.stringify({ ...JSON.parse(readFileSync(file, "utf8")), ...own }));
    for (const name of ["upper", "work"]) mkdirSync(join(directory, `${node}-${name}`));
    const layers = `lowerdir=/usr/lib/ocf,upperdir=${directory}/${node}-upper,workdir=${directory}/${node}-work`;
    on(node, `mount -t overlay agents -o ${layers} /usr/lib/ocf`);
    start(node, `systole node ${file}`);
  }
  await until("systole status", /n1 +online.*n2 +online/s);
  writeFileSync(join(directory, "first.xml"), CONFIGURATION);
  on("n1", "systole cib apply first.xml");
  await until("systole status", /script .*Started.*plugin .*Started.*Promoted/s);
  const processes = () => NODES.map((node) => attempt(node, "pgrep -af '^/bin/sleep 8639[12]'").stdout);
  const before = processes();
  assert.equal(before.join("").match(/sleep/g)?.length, 2);

  const [save = "", exportAgents = "", load = "", preview = ""] = documentedScripts();
  on("n1", save);
  const locate = "crm_resource --locate --resource db-clone | sort";
  const roles = on("n1", `CIB_file=cib.xml ${locate}`);
  assert.match(roles, /Promoted|Master/);
  for (const node of NODES) on(node, "systole stop --keep-services");
  for (const node of NODES) {
    on(node, exportAgents);
    start(node, "pacemakerd");
  }
  await until("crm_mon -1", /Online: \[ n1 n2 \]/);
  on("n1", load);
  assert.doesNotMatch(on("n1", preview), /\* (Start|Stop|Restart|Recover|Move|Demote|Promote) /);
  on("n1", "crm_attribute --name maintenance-mode --update false; crm_resource --wait");

  assert.equal(on("n1", locate), roles);
  assert.doesNotMatch(on("n1", "crm_mon -1"), /unmanaged|Failed/);
  assert.doesNotMatch(on("n1", "cibadmin --query"), /operation="(start|stop|promote|demote)"|name="systole-/);
  assert.deepEqual(processes(), before, "the same processes, on the same nodes");
});
