// Agents, operators, booth and read-only users on the control socket of a real node: none can take the connections of
// another.
//
// booth is the daemon that grants tickets. `script` (callers.ts) is the program that opens the connections.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { chmodSync, existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { eventually } from "../../eventually.ts";
import { Cluster, type ClusterOptions, configuration, dummy, PROGRAM, pairs } from "../../lab/cluster.ts";
import { attempt } from "../../lab/command.ts";
import { prefixedMachines } from "../../lab/machine.ts";
import { requires } from "../../lab/requires.ts";
import { CALLERS } from "./callers.ts";

const AGENTS = 500;
/** IDs that no user or group of this machine has. */
const [READERS, BOOTH, ANN, BOB] = [54_321, 54_400, 54_001, 54_002];

async function begin(t: TestContext, options: ClusterOptions = {}) {
  const cluster = await Cluster.create(t, { nodes: 1, ...options });
  const node = cluster.node("n1");
  const script = join(cluster.directory, "callers.cjs");
  writeFileSync(script, CALLERS, { mode: 0o644 });
  for (const directory of [cluster.directory, node.directory]) chmodSync(directory, 0o711);
  await cluster.startAll();

  const give = (resources: string, constraints = "") => {
    const options = { "stonith-enabled": "false" };
    return cluster.give(node, configuration(cluster, { resources, constraints, fencing: "", options }));
  };

  /**
   * Starts a process for each command prefix, which connects until it is refused. One process gets only a part of a
   * pool of connections, so it takes two to fill the pool. Returns a function that ends the processes.
   */
  async function flood(...prefixes: (readonly string[])[]): Promise<() => void> {
    const stops: (() => void)[] = [];
    for (const prefix of prefixes) {
      const child = spawn("env", [...prefix, process.execPath, script, "flood", node.socketPath], { cwd: "/" });
      t.after(() => child.kill());
      stops.push(() => child.kill());
      assert.equal(`${(await once(child.stdout, "data"))[0]}`, "too-many-clients\n");
    }
    return () => {
      for (const stop of stops) stop();
    };
  }
  return { cluster, node, script, give, flood };
}

test("agents and operators cannot lock each other out", { skip: process.platform !== "linux" }, async (t) => {
  const { cluster, node, script, give, flood } = await begin(t);
  let resources = "";

  /** Runs the script as a resource, so that the node takes it for an agent. Resolves to its first line of output. */
  async function startedByNode(id: string, words: string): Promise<string> {
    const logFile = join(cluster.directory, id);
    const parameters = pairs(id, { program: process.execPath, arguments: `${script} ${words}`, logFile });
    resources += `<primitive id="${id}" class="ocf" provider="systole" type="process">
      <instance_attributes id="${id}-parameters">${parameters}</instance_attributes></primitive>`;
    await give(resources);
    return await eventually(() => existsSync(logFile) && readFileSync(logFile, "utf8").match(/^.*(?=\n)/)?.[0], id);
  }

  await t.test(`${AGENTS} agents call their tools at once while operators hold all their connections`, async () => {
    const stop = await flood([], []);

    assert.equal(await startedByNode("agents", `call ${node.socketPath} ${AGENTS}`), "exit 0");
    const written = async () => JSON.stringify(await cluster.client(node).call("cib-query", {})).match(/"call\d+"/g);
    await eventually(async () => (await written())?.length === AGENTS, "all attributes are in the CIB");
    stop();
  });

  await t.test("an operator's command runs while agents hold all their connections", async () => {
    for (const id of ["first", "second"])
      assert.equal(await startedByNode(id, `flood ${node.socketPath}`), "too-many-clients");

    const { code, err } = await cluster.systole(node, "cib", "history");
    assert.equal(code, 0, err);
  });
});

test("booth and read-only users cannot lock each other out", { skip: requires("namespaces") }, async (t) => {
  const withBoothUser = `(echo hacluster:x:${BOOTH}:${BOOTH}::/:; cat /etc/passwd) >"$0/passwd"
    (echo booth:x:${BOOTH}:; cat /etc/group) >"$0/group"
    mount --bind "$0/passwd" /etc/passwd; mount --bind "$0/group" /etc/group; exec "$@"`;
  const machines = prefixedMachines(({ directory }) => ["unshare", "--mount", "sh", "-ec", withBoothUser, directory]);
  const { node, give, flood } = await begin(t, { machines, config: { access: { look: `${READERS}` } } });
  const as = (uid: number, gid: number) => ["setpriv", `--reuid=${uid}`, `--regid=${gid}`, "--clear-groups"];
  const succeeds = async (...command: string[]) => {
    const env = { ...process.env, SYSTOLE_SOCKET: node.socketPath };
    return (await attempt(command, { cwd: "/", env })).code === 0;
  };
  const grants = (ticket: string) =>
    succeeds(...as(BOOTH, BOOTH), join(PROGRAM, "../cluster-tools/crm_ticket"), "-t", ticket, "--grant", "--force");

  await give(dummy("web"), '<rsc_ticket id="needs" rsc="web" ticket="site"/>');
  await eventually(() => grants("first"), "booth is admitted");

  const stop = await flood(as(ANN, READERS), as(BOB, READERS));
  assert.ok(await grants("second"));
  stop();

  await flood(as(BOOTH, BOOTH));
  assert.ok(await succeeds(...as(ANN, READERS), process.execPath, PROGRAM, "cib", "history"));
});
