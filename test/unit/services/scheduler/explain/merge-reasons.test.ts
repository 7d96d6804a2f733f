// Tests how equal reasons about several nodes are merged into one sentence: "n1 and n2 are in standby".

import assert from "node:assert/strict";
import { test } from "node:test";
import { explainedNodes, mergedReasons } from "../../../../../runtime/services/scheduler/explain/merge-reasons.ts";
import { withElement } from "../../../../../runtime/services/scheduler/explain/reasons/elements.ts";
import { asSubject, phrase, worded } from "../../../../../runtime/services/scheduler/explain/reasons/phrase.ts";
import type { Reason } from "../../../../../runtime/services/scheduler/result.ts";

function standby(name: string): Reason {
  const text = phrase`${asSubject({ name }, "is", "are")} in standby`;
  return withElement(worded({ code: "node-standby", text: "", node: name }, text), `${name}-1`);
}

/** The texts for n1 and n2, which are excluded for these reasons. */
function rejections(...reasons: readonly Reason[]) {
  const nodes = reasons.map((excluded, at) => ({ node: `n${at + 1}`, score: 0, steps: [], changes: [], excluded }));
  const groups = explainedNodes({ resource: "web", role: "Stopped", activeOn: [], because: [], actions: [], nodes });
  return groups.map(({ text }) => text);
}

test("reasons are merged even if a node is named like another word of the sentence", () => {
  const [merged] = mergedReasons([standby("main"), standby("standby")]);
  assert.equal(merged?.text, "main and standby are in standby (main-1, standby-1)");
});

test("a pronoun stands for the rejected nodes, but not for another node", () => {
  assert.deepEqual(rejections(standby("n1"), standby("n2")), ["they are in standby (n1-1, n2-1)"]);
  assert.deepEqual(rejections(standby("n3"), standby("n3")), ["n3 is in standby (n3-1)"]);
});
