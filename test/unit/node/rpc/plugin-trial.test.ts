// Trials of a new plugin version on every member: requests, accepted results and timeouts.

import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { collectTrials, MAX_TRIALS, trialRunner } from "../../../../runtime/node/rpc/plugin-trial.ts";
import { rpcNetwork } from "./network.ts";

const REQUEST = {
  kind: "resource-agent",
  name: "lamp",
  sha512: `sha512-${"a".repeat(86)}==`,
  signatures: ["c2ln"],
  shadowMs: 1_000,
};

type Prove = Parameters<typeof trialRunner>[0];

function nodes(proves: readonly Prove[], dead: readonly number[] = []) {
  const { node, sent } = rpcNetwork(proves.length, { dead });
  for (const [at, prove] of proves.entries()) node(at + 1).serve("proof", trialRunner(prove));
  return { first: node(1), sent };
}

const good: Prove = async ({ name }) => ({ good: true, text: `${name} starts.` });
const bad: Prove = async () => ({ good: false, text: "It sees something else." });
const throws: Prove = async () => {
  throw new Error("There is no Deno.");
};

test("every other member is queried, and reports its result or why it could not run the trial", async () => {
  const { first } = nodes([good, good, bad, throws]);
  assert.deepEqual(await collectTrials(first, REQUEST), [
    { id: 2, state: "proven", text: "lamp starts." },
    { id: 3, state: "refused", text: "It sees something else." },
    { id: 4, state: "refused", text: "There is no Deno." },
  ]);
  assert.deepEqual(await collectTrials(nodes([good]).first, REQUEST), []);
});

test("an unresponsive member times out, and is distinguished from one that refuses", async (t) => {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const { first, sent } = nodes([good, good, good], [2]);
  const pending = collectTrials(first, REQUEST);
  await nextTurn();
  const request = sent[0]?.message["wish"];
  assert.ok(
    typeof request === "object" && request !== null && "request" in request,
    "the request id travels inside the wish",
  );
  t.mock.timers.tick(45_000 + REQUEST.shadowMs);
  const [second, third] = (await pending) ?? [];
  assert.equal(second?.state, "silent");
  assert.match(second.text, /^it did not report within 46 s whether it can run the new version; it is busy or offline/);
  assert.equal(third?.state, "proven");
});

test("a node limits its concurrent trials", async () => {
  const ends: (() => void)[] = [];
  const waits: Prove = () => new Promise((resolve) => ends.push(() => resolve({ good: true, text: "done" })));
  const { first } = nodes([good, waits]);
  const pending = Array.from({ length: MAX_TRIALS + 1 }, () => collectTrials(first, REQUEST));
  await nextTurn();
  for (const end of ends) end();
  const states = (await Promise.all(pending)).map((said) => said?.[0]?.state);
  assert.deepEqual(states, [...Array.from({ length: MAX_TRIALS }, () => "proven"), "refused"]);
});
