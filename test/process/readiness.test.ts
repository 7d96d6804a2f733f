// The readiness assessment on real nodes: all show the same verdict, and follow a fence device that breaks and a
// coordinator that stops.

import assert from "node:assert/strict";
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { readStatus } from "../../runtime/client/read-status.ts";
import { eventually } from "../eventually.ts";
import { Cluster, type ClusterNode } from "../lab/cluster.ts";

/**
 * Starts three nodes with a dummy fence device. It reads a node's power from a file in `marks`, and fails if that file
 * is garbled.
 */
async function fencedCluster(t: TestContext) {
  const cluster = await Cluster.create(t);
  const [first] = cluster.nodes;
  assert.ok(first);
  const marks = join(cluster.directory, "marks");
  mkdirSync(marks);
  await cluster.startAll();
  const directory = `<instance_attributes id="p"><nvpair id="p-d" name="directory" value="${marks}"/></instance_attributes>`;
  const power = `<primitive id="power" class="stonith" type="systole:dummy">${directory}</primitive>`;
  await cluster.give(
    first,
    `<configuration><crm_config/><nodes/><resources>${power}</resources><constraints/></configuration>`,
  );
  await cluster.runs(first, "power");

  return { cluster, first, marks };
}

test("every node shows the assessment, and follows its changes", async (t) => {
  const { cluster, first, marks } = await fencedCluster(t);
  /** Waits until each node shows `expected`: the verdict for the loss of each node, then the codes of the problems. */
  const shown = async (expected: string, nodes: readonly ClusterNode[] = cluster.nodes): Promise<void> => {
    for (const node of nodes) {
      const shows = async () => {
        const { losses = [], faults = [] } = (await readStatus(cluster.client(node))).readiness ?? {};
        return [...losses.map(({ verdict }) => verdict), ...faults.map(({ code }) => code)].join(" ") === expected;
      };
      await eventually(shows, `${node.name} shows ${expected}`);
    }
  };
  const whatIf = async () => {
    const { code, out } = await cluster.systole(first, "what-if", "--json");
    return [code, JSON.parse(out).verdict];
  };

  assert.deepEqual(await whatIf(), [0, "survives"]);
  await shown("survives survives survives");
  const { version } = await readStatus(cluster.client(first));
  assert.match((await cluster.systole(first, "status")).out, /Checked \d+ s ago/);

  writeFileSync(join(marks, "n2.power"), "garbled");
  assert.deepEqual(await whatIf(), [1, "fails"]);
  await shown("survives fails survives fence-device");
  await cluster.event("the fault is announced", 0, { code: "failover-at-risk" });
  assert.match((await cluster.systole(first, "status", "--check")).out, /WARNING.*n2 cannot be fenced/);

  rmSync(join(marks, "n2.power"));
  assert.deepEqual(await whatIf(), [0, "survives"]);
  await shown("survives survives survives");
  await cluster.event("its end is announced", 0, { code: "failover-risk-ended" });

  const doctorSeesDevice = async (): Promise<boolean> => {
    const { problems } = JSON.parse((await cluster.systole(first, "doctor", "--json")).out);
    return problems.some(({ code }: { code: string }) => code === "fence-device");
  };
  writeFileSync(join(marks, "n2.power"), "garbled");
  assert.equal(await doctorSeesDevice(), true);
  await shown("survives fails survives fence-device");
  rmSync(join(marks, "n2.power"));
  assert.equal(await doctorSeesDevice(), false, "the first run after the repair");

  const { coordinator = "", version: later } = await readStatus(cluster.client(first));
  assert.deepEqual(later, version, "the assessment writes nothing");

  const [next, last] = cluster.nodes.filter(({ name }) => name !== coordinator);
  assert.ok(next && last);
  assert.doesNotMatch((await cluster.systole(cluster.node(coordinator), "stop")).err, /quorum/);
  await shown("fails fails", [next, last]);
  const { code, err } = await cluster.systole(next, "stop");
  assert.deepEqual([code, /quorum is lost/.test(err)], [0, true]);
});

test("a fault outlasts the restart of the coordinator, and ends with the reading after its repair", async (t) => {
  const { cluster, first, marks } = await fencedCluster(t);
  const assessedFaults = async (): Promise<string | undefined> => {
    const { readiness } = await readStatus(cluster.client(first));
    return readiness?.isCurrent === true ? readiness.faults.map(({ code }) => code).join() : undefined;
  };
  const restart = async (meanwhile = () => {}): Promise<void> => {
    cluster.signal(first, "SIGTERM");
    await cluster.ended(first);
    meanwhile();
    cluster.start(first);
    await cluster.together(...cluster.nodes);
  };

  writeFileSync(join(marks, "n2.power"), "garbled");
  await cluster.systole(first, "fencing");
  await eventually(async () => (await assessedFaults()) === "fence-device", "the fault is found");

  await restart();
  assert.equal((await readStatus(cluster.client(first))).readiness?.faults.length, 1, "before the next assessment");
  let faults: string | undefined;
  await eventually(async () => {
    faults = await assessedFaults();
    return faults !== undefined;
  }, "the cluster is assessed again");
  assert.equal(faults, "fence-device");
  assert.ok(!cluster.watch.events.some(({ code }) => code === "failover-risk-ended"));

  await restart(() => rmSync(join(marks, "n2.power")));
  await cluster.systole(first, "fencing");
  await eventually(async () => (await assessedFaults()) === "", "the fault ends");
});
