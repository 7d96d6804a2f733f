// Tests node list and key changes during a rolling upgrade from 5ee2072. That build is stored next to the project.

import assert from "node:assert/strict";
import { test } from "node:test";
import { rosterOf } from "../../runtime/model/records/roster.ts";
import { eventually } from "../eventually.ts";
import { type FieldNode, PROGRAM } from "../process/field.ts";
import { adding, does, namesIn, stop, threeOfFour } from "../process/three-of-four.ts";
import { releaseMissing as skip, unpackRelease } from "./release.ts";

test("an older node coordinates changes during the upgrade, and the roster starts from their result", {
  skip,
}, async (t) => {
  const { field, one, two, three, four, program: earlier } = await threeOfFour(t, {}, unpackRelease);
  const restart = async (node: FieldNode, program: string, ...members: FieldNode[]) => {
    await stop(field, node);
    field.start(node, {}, program);
    await field.together(...members);
  };
  const roster = async () => rosterOf((await field.client(one).call("cib-query", {})).element);

  await restart(one, PROGRAM, one, two, three);
  for (const words of [adding("n4", 4), ["key", "change"], ["cluster", "invite"]]) {
    const { out } = await field.systole(one, ...words, "--json");
    assert.match(out, /"members-refused"/, words.join(" "));
  }
  await does(field, two, ...adding("n4", 4));
  assert.deepEqual(namesIn(one), ["n1", "n2", "n3", "n4"]);
  field.start(four);
  await field.together(one, two, three, four);
  await does(field, two, "key", "change");
  assert.equal(await roster(), undefined);

  await restart(two, PROGRAM, one, two, three, four);
  await stop(field, three);
  await field.together(one, two, four);
  assert.equal((await eventually(roster, "the first roster")).nodes.length, 4);

  // The last node comes back with the earlier release, after a change that it has missed.
  await does(field, one, ...adding("n5", 5));
  field.start(three, {}, earlier);
  await field.together(one, two, three, four);
  await restart(three, PROGRAM, one, two, three, four);
  await eventually(() => namesIn(three).includes("n5"), "the file of n3");
});
