// Tests node list and key changes during a rolling upgrade from 5ee2072.

import assert from "node:assert/strict";
import { test } from "node:test";
import { rosterOf } from "../../runtime/model/records/roster.ts";
import { eventually } from "../eventually.ts";
import { type ClusterNode, PROGRAM } from "../lab/cluster.ts";
import { memberAddArgs, mustRun, namesIn, stop, threeOfFour } from "../process/three-of-four.ts";
import { releaseMissing, releaseProgram } from "../releases.ts";

test("an older node coordinates changes during the upgrade, and the roster starts from their result", {
  skip: releaseMissing("5ee2072"),
}, async (t) => {
  const {
    cluster,
    one,
    two,
    three,
    four,
    program: earlier,
  } = await threeOfFour(t, {}, () => releaseProgram("5ee2072"));
  const restart = async (node: ClusterNode, program: string, ...members: ClusterNode[]) => {
    await stop(cluster, node);
    cluster.start(node, {}, program);
    await cluster.together(...members);
  };
  const roster = async () => rosterOf((await cluster.client(one).call("cib-query", {})).element);

  await restart(one, PROGRAM, one, two, three);
  for (const args of [memberAddArgs("n4", 4), ["key", "change"], ["cluster", "invite"]]) {
    const { out } = await cluster.systole(one, ...args, "--json");
    assert.match(out, /"members-refused"/, args.join(" "));
  }
  await mustRun(cluster, two, ...memberAddArgs("n4", 4));
  assert.deepEqual(namesIn(one), ["n1", "n2", "n3", "n4"]);
  cluster.start(four);
  await cluster.together(one, two, three, four);
  await mustRun(cluster, two, "key", "change");
  assert.equal(await roster(), undefined);

  await restart(two, PROGRAM, one, two, three, four);
  await stop(cluster, three);
  await cluster.together(one, two, four);
  assert.equal((await eventually(roster, "the first roster")).nodes.length, 4);

  // The last node comes back with the earlier release, after a change that it has missed.
  await mustRun(cluster, one, ...memberAddArgs("n5", 5));
  cluster.start(three, {}, earlier);
  await cluster.together(one, two, three, four);
  await restart(three, PROGRAM, one, two, three, four);
  await eventually(() => namesIn(three).includes("n5"), "the file of n3");
});
