// Tests the commands of crm_resource that need running nodes.
//
// Expected exit codes are Pacemaker's: 7 not running, 107 unsafe and 124 timeout. A line that begins with a flag is one
// of crm_resource.

import assert from "node:assert/strict";
import { existsSync, mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { Cluster, type ClusterNode, configuration } from "../lab/cluster.ts";
import { callTool } from "../unit/pacemaker-tools/call-tool.ts";

/**
 * An OCF script whose service runs on a node while a file with that node's name exists. A start waits while the file
 * `hold` exists.
 */
const AGENT = `#!/bin/sh
state=$OCF_RESKEY_directory/$OCF_RESKEY_CRM_meta_on_node
case $1 in
  meta-data) echo '<resource-agent name="marker"><parameters><parameter name="directory"/></parameters></resource-agent>' ;;
  start) while [ -e "$OCF_RESKEY_directory/hold" ]; do sleep 0.1; done; touch "$state" ;;
  stop) rm -f "$state" ;;
  monitor) [ -e "$state" ] || exit 7 ;;
esac
`;

const resources = (directory: string): string => `<primitive id="app" class="ocf" provider="lab" type="marker">
<instance_attributes id="app-parameters"><nvpair id="app-directory" name="directory" value="${directory}"/></instance_attributes>
<operations><op id="app-start" name="start" interval="0" timeout="5min"/></operations></primitive>
<clone id="copies"><primitive id="copy" class="ocf" provider="systole" type="dummy"/></clone>`;

test("crm_resource on two nodes", async (t) => {
  const cluster = await Cluster.create(t, { nodes: 2, config: { detectionTimeoutMs: 10_000 } });
  const [agents, marks] = [join(cluster.directory, "resource.d"), join(cluster.directory, "marks")];
  for (const directory of [join(agents, "lab"), marks]) mkdirSync(directory, { recursive: true, mode: 0o755 });
  writeFileSync(join(agents, "lab/marker"), AGENT, { mode: 0o755 });
  for (const node of cluster.nodes) {
    cluster.configure(node, { agentFolders: [agents] });
    cluster.start(node);
  }
  await cluster.together(...cluster.nodes);
  const [n1, n2] = [cluster.node("n1"), cluster.node("n2")];
  const run = async (node: ClusterNode, line: string, code = 0): Promise<string> => {
    const [name = "", ...args] = (line.startsWith("-") ? `crm_resource ${line}` : line).split(" ");
    const result = await callTool(name, args, { env: { SYSTOLE_SOCKET: node.socketPath } });
    assert.equal(result.code, code, `${line}: ${result.out}${result.err}`);
    return result.out;
  };
  const runsOn = () => ["n1", "n2"].filter((name) => existsSync(join(marks, name)));
  const constraints = '<rsc_location id="home" rsc="app" node="n1" score="100"/>';
  await cluster.give(n1, configuration(cluster, { resources: resources(marks), constraints }));
  await run(n2, "--wait");
  assert.deepEqual(runsOn(), ["n1"]);

  await t.test("the node's own directory of agents is found", async () => {
    assert.match(await run(n1, "--show-metadata ocf:lab:marker"), /name="marker"/);
  });

  await t.test("a wait covers a change that was made through another node", async () => {
    writeFileSync(join(marks, "hold"), "");
    await run(n1, "-r app -M -N n2");
    await run(n2, "--wait -T 1", 124);
    await run(n1, "-r app --force-start", 107);
    rmSync(join(marks, "hold"));
    await run(n2, "--wait");
    assert.deepEqual(runsOn(), ["n2"]);
    assert.equal((await cluster.systole(n2, "resource", "clear", "app")).code, 0);
    await run(n1, "--wait");
    assert.deepEqual(runsOn(), ["n1"]);
  });

  await t.test("a restart on one node leaves the other instance alone", async () => {
    const starts = () => Promise.all(["n1", "n2"].map((name) => run(n2, `-O -r copy -N ${name}`)));
    const before = await starts();
    await run(n2, "-r copies --restart -N n2");
    assert.deepEqual(
      // The operation history is unchanged on n1, and has changed on n2.
      (await starts()).map((text, at) => text === before[at]),
      [true, false],
    );
  });

  await t.test("a failure is recovered and counted, and a cleanup of its operation keeps other counts", async () => {
    const before = await run(n1, "-O -r app -N n1");
    await run(n1, "-r app --fail -N n1");
    await run(n1, "crm_attribute -t status -N n1 -n fail-count-app#promote_0 -v 2");
    await run(n1, "--wait");
    assert.notEqual(await run(n1, "-O -r app -N n1"), before);
    assert.equal(await run(n1, "crm_failcount -Gq -r app"), "3\n");
    await run(n1, "-r app -C -n asyncmon");
    await run(n1, "--wait");
    assert.equal(await run(n1, "crm_failcount -Gq -r app"), "2\n");
    await run(n1, "crm_failcount -D -r app");
    await run(n1, "--wait");
    assert.equal(await run(n1, "crm_failcount -Gq -r app"), "0\n");
  });

  await t.test("a forced start is refused where it would be a second copy; a refresh finds a forced stop", async () => {
    await run(n2, "-r app --force-start --force", 107);
    await run(n1, "-r app --force-stop");
    await run(n1, "-r app --force-check", 7);
    await run(n1, "-r app --force-start");
    await run(n1, "--wait");
    assert.deepEqual(runsOn(), ["n1"]);
    await run(n1, "-r app --force-stop");
    await run(n1, "-r app --cleanup");
    await run(n1, "--wait");
    assert.deepEqual(runsOn(), []);
    await run(n1, "-r app --refresh");
    await run(n1, "--wait");
    assert.deepEqual(runsOn(), ["n1"]);
  });
});
