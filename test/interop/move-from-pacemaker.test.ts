// Migrates a real Corosync and Pacemaker cluster to Systole by hand, as in docs/topics/migrate.md: its files are
// imported, and its service keeps running. Systole does not manage the service while Pacemaker runs.

import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { copyFileSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { eventually } from "../eventually.ts";
import { PROGRAM, pairs } from "../lab/cluster.ts";
import { requires } from "../lab/requires.ts";
import { Testbed } from "../lab/testbed.ts";

const NODES = ["n1", "n2"] as const;
const SERVICE = `<primitive id="app" class="ocf" provider="heartbeat" type="anything"><instance_attributes id="app-i">${pairs("app", { binfile: "/bin/sleep", cmdline_options: "86399" })}</instance_attributes></primitive>`;

const skip = requires("namespaces", "../shared/lab", { corosync: "corosync", pacemakerd: "pacemaker", ip: "iproute2" });

test("a Pacemaker service keeps running while Systole takes over", { skip }, async (t) => {
  const testbed = new Testbed("pacemaker");
  t.after(() => testbed.remove());
  const { directory } = testbed;
  const on = (node: string, ...args: readonly string[]): string => testbed.run("exec", node, ...args);
  const attempt = (node: string, ...args: readonly string[]) =>
    spawnSync("env", ["NO_COLOR=1", ...testbed.login(node), ...args], { encoding: "utf8" });
  const systole = [process.execPath, PROGRAM] as const;
  const until = (what: string, isSo: () => boolean) => eventually(isSo, what);

  testbed.run("up", `${NODES.length}`, "--token", "2000");
  await until("Pacemaker runs", () => attempt("n1", "crm_mon", "-1").stdout.includes("Online: [ n1 n2 ]"));
  on("n1", "crm_attribute", "--name", "stonith-enabled", "--update", "false");
  on("n1", "cibadmin", "--create", "--scope", "resources", "--xml-text", SERVICE);
  const service = () => NODES.map((node) => attempt(node, "pgrep", "-f", "^/bin/sleep 86399").stdout.trim());
  await until("the service runs", () => service().join("") !== "");
  const before = service();

  const cib = join(directory, "cib.xml");
  writeFileSync(cib, on("n1", "cibadmin", "--query"));
  const maintenance = ["crm_attribute", "--name", "maintenance-mode", "--update", "true"];
  on("n1", ...maintenance);
  on("n1", "env", `CIB_file=${cib}`, ...maintenance);
  const configOf = (node: string) => join(directory, node, "node.json");
  for (const node of NODES) {
    mkdirSync(join(directory, node));
    on(node, ...systole, "import", "/etc/corosync/corosync.conf", "--out", configOf(node));
    const config = JSON.parse(readFileSync(configOf(node), "utf8"));
    assert.deepEqual([config.node, config.detectionTimeoutMs, config.quorum], [node, 2000, { twoNode: true }]);
    // The nodes share this machine's file system, so each has its own directory.
    const own = { stateDirectory: join(directory, node, "state"), log: { file: join(directory, node, "log") } };
    writeFileSync(configOf(node), JSON.stringify({ ...config, ...own }));
  }
  on("n1", ...systole, "key", "new", join(directory, "n1/cluster.key"));
  copyFileSync(join(directory, "n1/cluster.key"), join(directory, "n2/cluster.key"));
  for (const node of NODES) {
    on(node, ...systole, "node", "--check", configOf(node));
    spawn("env", [...testbed.login(node), ...systole, "node", configOf(node)], { stdio: "ignore" });
  }
  const status = () => attempt("n1", ...systole, "status").stdout;
  await until("Systole runs beside Pacemaker", () => /n2 +online/.test(status()));
  assert.match(
    readFileSync(join(directory, "n1/log"), "utf8"),
    /Pacemaker \(process \d+\) runs services on this machine, too/,
  );
  // While Pacemaker runs the resource, Systole refuses the configuration as invalid data (exit code 65).
  const early = attempt("n1", ...systole, "cib", "apply", cib);
  assert.equal(early.status, 65);
  assert.match(early.stderr, /Pacemaker \(process \d+\) runs on this machine and has the resource app, too/);

  for (const node of NODES)
    on(
      node,
      "sh",
      "-c",
      "kill $(pidof pacemakerd); while pidof pacemakerd; do sleep 0.1; done; kill $(pidof corosync)",
    );
  on("n1", ...systole, "cib", "apply", cib);
  const home = before[0] === "" ? "n2" : "n1";
  await until("Systole has found the service", () => new RegExp(`app .*Started ${home}`).test(status()));
  on("n1", ...systole, "maintenance", "off");
  await until("Systole manages it", () => {
    const { maintenance } = JSON.parse(attempt("n1", ...systole, "status", "--json").stdout || "{}");
    return maintenance === false && new RegExp(`app .*Started ${home}`).test(status());
  });
  assert.deepEqual(service(), before, "the same process, on the same node");
});
