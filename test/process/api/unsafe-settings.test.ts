// Unsafe settings that a cluster of 0.4.0 has accepted survive its upgrade, and new ones are refused.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Cluster, type ClusterNode, configuration, dummy } from "../../lab/cluster.ts";
import { releaseMissing, releaseProgram } from "../../releases.ts";

const skip = releaseMissing("ab93ead");

/** Both are disabled, so nothing is switched or mounted. */
const PDU = "pdu --param address=127.0.0.1 --param username=ann --param password=my-password --disabled";
const DISK = "filesystem --param device=/dev/none --param directory=/mnt/none --param type=ext4 --disabled";

test("an upgrade reports unsafe settings, keeps them, and refuses new ones", { skip }, async (t) => {
  const cluster = await Cluster.create(t);
  const first = cluster.node("n1");
  const run = (command: string) => cluster.systole(first, ...command.split(" "), "--json");
  const codeOf = async (command: string) => JSON.parse((await run(command)).out).error?.code ?? "done";
  const upgrade = async (node: ClusterNode) => {
    assert.equal((await cluster.systole(node, "stop")).code, 0);
    await cluster.ended(node);
    cluster.start(node);
    await cluster.together(...cluster.nodes);
  };

  await cluster.startAll(releaseProgram("ab93ead"));
  await cluster.give(first, configuration(cluster, { resources: dummy("app") }));
  assert.equal(await codeOf(`fence-device create rack ${PDU}`), "done");
  assert.equal(await codeOf(`resource create disk ${DISK}`), "done");

  const { findings } = JSON.parse((await run(`upgrade check --config ${first.configPath}`)).out);
  const unsafe = findings.filter(({ code }: { code: string }) => code === "unsafe-setting");
  assert.deepEqual([unsafe.length, unsafe[0].severity], [1, "warning"]);
  assert.match(unsafe[0].text, /"rack"/);

  await upgrade(first);
  assert.equal(await codeOf(`fence-device create second ${PDU}`), "unsafe-setting");
  assert.equal(await codeOf("property set stonith-enabled false --yes"), "unsafe-setting");
  assert.equal(await codeOf("fence-device update rack --param port=1161"), "done");
  assert.equal(await codeOf("resource rename rack old-rack"), "done");
  const accept = "fence-device update old-rack --param securityLevel=authNoPriv";
  assert.equal(await codeOf(accept), "node-too-old");
  assert.match((await run("doctor")).out, /"unsafe-setting"/);

  for (const node of cluster.nodes.slice(1)) await upgrade(node);
  await cluster.runs(first, "app");
  assert.equal(await codeOf(accept), "done");
  assert.doesNotMatch((await run("doctor")).out, /"unsafe-setting"/);
});
