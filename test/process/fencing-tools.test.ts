// Tests stonith_admin and the stand-ins of Corosync's tools against running nodes.
//
// The second argument of `output` is the expected exit code; 105 means that there is no such object.

import assert from "node:assert/strict";
import { test } from "node:test";
import { eventually } from "../eventually.ts";
import { Cluster, type ClusterNode, configuration, processesOf } from "../lab/cluster.ts";
import { callTool } from "../unit/pacemaker-tools/call-tool.ts";

/** Returns a function that runs a tool's command line against this node. */
const on =
  ({ socketPath }: ClusterNode) =>
  (line: string) => {
    const [name = "", ...args] = line.split(" ");
    return callTool(name, args, { env: { SYSTOLE_SOCKET: socketPath } });
  };

test("stonith_admin and Corosync's tools on three nodes", async (t) => {
  const cluster = await Cluster.create(t, { config: { detectionTimeoutMs: 3_000 } });
  for (const node of cluster.nodes) cluster.start(node);
  await cluster.together(...cluster.nodes);
  const coordinator = cluster.node(cluster.status(cluster.node("n1"))?.coordinator ?? "");
  const [here, other] = cluster.nodes.filter((node) => node !== coordinator);
  assert.ok(here && other);
  const call = on(here);
  const output = async (line: string, code = 0): Promise<string> => {
    const result = await call(line);
    assert.equal(result.code, code, `${line}: ${result.err}`);
    return result.out;
  };

  await t.test("a fence without a device fails, and can be cleared from the history", async () => {
    await output(`stonith_admin -B ${other.name}`, 1);
    await output("stonith_admin -B n9", 105);
    await output(`stonith_admin -C ${other.name}`, 1);
    assert.match(await output("stonith_admin -H * --verbose"), /^reboot of n\d failed \(.+\n1 event found\n$/);
    assert.equal(await output("stonith_admin -H *"), "0 events found\n");
    await output("stonith_admin -H n9 --cleanup");
    assert.match(await output("stonith_admin -H * --verbose"), /1 event found/);
    await output("stonith_admin -H * --cleanup");
    await eventually(async () => (await on(other)("stonith_admin -H * -V")).out === "0 events found\n", "the cleanup");
  });

  await t.test("corosync-cmapctl", async () => {
    assert.equal(await output("corosync-cmapctl -g totem.token"), "totem.token (u32) = 3000\n");
    assert.equal(await output("corosync-cmapctl -q -g runtime.votequorum.this_node_id"), `${here.id}\n`);
    assert.equal((await output("corosync-cmapctl runtime.members")).match(/status \(str\) = joined$/gm)?.length, 3);
    assert.match(await output("corosync-cmapctl -b"), /^nodelist.local_node_pos .*^totem.cluster_name /ms);
    assert.match(await output("corosync-cmapctl -m stats"), /link0.connected \(u8\) = 1$/m);
    for (const line of ["-g totem", "-g", "none", "-m other", "-s totem.token u32 1", "-d totem.token"])
      assert.equal(await output(`corosync-cmapctl ${line}`, 1), "");
  });

  await t.test("devices", async () => {
    await cluster.give(here, configuration(cluster));
    await cluster.runs(here, "app");
    assert.equal(await output("stonith_admin -l n1"), "power\n1 fence device found\n");
    assert.equal(await output("stonith_admin -s power"), "n1\nn2\nn3\n3 fence targets found\n");
    await output("stonith_admin -Q power");
    await output("stonith_admin -Q app", 105);
  });

  await t.test("the coordinator is fenced, and its successor's outcome counts", async () => {
    const { name, id } = coordinator;
    assert.match(await output("corosync-quorumtool -s"), /^Total votes: +3\nQuorum: +2 +\nFlags: +Quorate $/m);
    assert.doesNotMatch(await output("corosync-cfgtool -s"), /disconnected/);
    assert.equal(await output(`stonith_admin -h ${name}`), `Node ${name} has never been fenced\n`);
    await output(`stonith_admin -F ${name}`);
    assert.deepEqual(await processesOf(cluster, coordinator, ""), []);
    assert.match(await output(`stonith_admin -h ${id} -n`), /last fenced at/);
    await output(`stonith_admin --tolerance 1h --tag drbd --fence ${name}`);
    assert.match(await output("stonith_admin -H * -V"), /^turning off of n\d successful: .+\n1 event found\n$/);
    assert.equal(await output(`corosync-cmapctl -q -g runtime.members.${id}.status`), "left\n");
    assert.match(await output("corosync-quorumtool -p"), /^Expected votes: +3\n.*\nTotal votes: +2$/m);
    assert.equal((await output("corosync-cfgtool -s")).match(new RegExp(` ${id}:\tdisconnected`, "g"))?.length, 2);
  });

  await t.test("without quorum", async () => {
    await cluster.powerOff(other);
    await eventually(async () => (await call("corosync-quorumtool -s")).code === 2, "the loss of quorum");
    assert.match(await output("corosync-quorumtool", 2), /^Quorum: +2 Activity blocked$/m);
    assert.match(
      await output("corosync-quorumtool -l"),
      new RegExp(`Name\n +${here.id} +1 ${here.name} \\(local\\)\n$`),
    );
    await output("corosync-quorumtool -e 1", 1);
  });
});
