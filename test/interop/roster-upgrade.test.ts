// Tests changes of the members and the key after an upgrade from a store of 0.1.0 without a roster (the
// replicated list of nodes), and in a cluster with a node of the previous release.

import assert from "node:assert/strict";
import { test } from "node:test";
import { rosterOf } from "../../runtime/model/records/roster.ts";
import { eventually } from "../eventually.ts";
import { type ClusterNode, PROGRAM } from "../lab/cluster.ts";
import { installOldStore, OLD_REASON } from "../lab/old-stores.ts";
import { memberAddArgs, mustRun, namesIn, stop, threeOfFour } from "../process/three-of-four.ts";
import { LATEST_RELEASE, releaseMissing, releaseProgram } from "../releases.ts";

test("a store without a roster gets one, and nodes of both releases change it", {
  skip: releaseMissing(LATEST_RELEASE),
}, async (t) => {
  const prepare = (nodes: readonly ClusterNode[]) => installOldStore("no-roster", ...nodes);
  const { cluster, one, two, three, four } = await threeOfFour(t, {}, prepare);
  const earlier = releaseProgram(LATEST_RELEASE);
  const restart = async (node: ClusterNode, program: string, ...members: ClusterNode[]) => {
    await stop(cluster, node);
    cluster.start(node, {}, program);
    await cluster.together(...members);
  };
  const roster = async () => rosterOf((await cluster.client(one).call("cib-query", {})).element);

  assert.ok((await mustRun(cluster, one, "cib", "history")).includes(OLD_REASON));
  assert.equal((await eventually(roster, "the first roster")).nodes.length, 3);

  await restart(two, earlier, one, two, three);
  await mustRun(cluster, two, ...memberAddArgs("n4", 4));
  assert.deepEqual(namesIn(one), ["n1", "n2", "n3", "n4"]);
  cluster.start(four);
  await cluster.together(one, two, three, four);
  for (const node of [one, two]) await mustRun(cluster, node, "key", "change");

  await stop(cluster, three);
  await cluster.together(one, two, four);

  // The last node comes back with the earlier release, after a change that it has missed.
  await mustRun(cluster, one, ...memberAddArgs("n5", 5));
  cluster.start(three, {}, earlier);
  await cluster.together(one, two, three, four);
  await restart(three, PROGRAM, one, two, three, four);
  await eventually(() => namesIn(three).includes("n5"), "the file of n3");
});
