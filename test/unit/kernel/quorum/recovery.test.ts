// Tests quorum recovery: following the commands in the reason, step by step, leads to a view that may act. A scene
// describes the view; `follow` plays the operator.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { View } from "../../../../runtime/kernel/membership/view.ts";
import type { QuorumConfig } from "../../../../runtime/kernel/quorum/types.ts";
import type { VoterState } from "../../../../runtime/kernel/quorum/verdict.ts";
import { evaluateQuorum } from "../../../../runtime/kernel/quorum/votes.ts";

interface Scene {
  readonly nodes: number;
  readonly here: readonly number[];
  /** Members of the last primary view; none: a new cluster. */
  readonly before: readonly number[];
  readonly running?: boolean;
  readonly config?: Partial<QuorumConfig>;
}

/** What the operator has done. */
interface Done {
  readonly confirmed: readonly number[];
  readonly accepted: boolean;
}

function evaluate({ nodes, here, before, running = true, config }: Scene, done: Done) {
  const chain = running ? { primaryNumber: 4, seniority: 2 } : { primaryNumber: 0, seniority: 0 };
  const view: View = {
    id: { number: 9, proposer: 1 },
    members: here.map((id) => ({ id, incarnation: 1, featureLevel: 6, ...chain })),
    departures: [],
  };
  const isNew = before.length === 0;
  const states = here.map((id): VoterState => {
    return {
      id,
      incarnation: 1,
      promisedPrimary: isNew ? 0 : 4,
      intact: !isNew || done.accepted,
      empty: isNew,
      promisedMembers: before.map((member) => ({ id: member, incarnation: 1 })),
      fenced: done.confirmed.map((node) => ({ id: node, incarnation: isNew ? 0 : 1 })),
      startOverride: done.accepted,
    };
  });
  const all = Array.from({ length: nodes }, (_, i) => ({ id: i + 1, name: `n${i + 1}`, votes: 1 }));
  const plain = { mode: "majority" as const, fencing: false, acceptLoss: false };
  const word = config?.arbiter === undefined ? undefined : { register: "r", number: 0, text: "It does not answer." };
  return evaluateQuorum({ nodes: all, ...plain, ...config }, view, states, word);
}

/** Runs the commands that a reason names, the first or the last of them first, until none is named. */
function follow(scene: Scene, lastFirst: boolean): string[] {
  const commands: string[] = [];
  let done: Done = { confirmed: [], accepted: false };
  for (let steps = 0; steps < 10; steps += 1) {
    const { primary, reason } = evaluate(scene, done);
    if (primary) return commands;
    const named = [...reason.matchAll(/"systole ([^"]+)"/g)].map(([, command]) => command ?? "");
    const command = (lastFirst ? named.at(-1) : named[0]) ?? assert.fail(`Nothing to do: ${reason}`);
    assert.ok(!commands.includes(command), `${command} is asked for again: ${reason}`);
    commands.push(command);
    if (command === "cib recover --accept-loss") done = { ...done, accepted: true };
    else done = { ...done, confirmed: [...done.confirmed, Number(/^fence confirm n(\d)$/.exec(command)?.[1])] };
  }
  return assert.fail("no end");
}

const TWO_NODE = { mode: "fence" as const };
const RECOVER = "cib recover --accept-loss";

const CASES: readonly { readonly name: string; readonly scene: Scene; readonly commands: readonly string[] }[] = [
  {
    name: "the last of three that run",
    scene: { nodes: 3, here: [2], before: [1, 2, 3] },
    commands: ["fence confirm n1", "fence confirm n3", RECOVER],
  },
  {
    name: "the last of three after a start",
    scene: { nodes: 3, here: [1], before: [1, 2, 3], running: false },
    commands: ["fence confirm n2", "fence confirm n3", RECOVER],
  },
  {
    name: "two of five",
    scene: { nodes: 5, here: [1, 4], before: [1, 2, 3, 4, 5] },
    commands: ["fence confirm n2", "fence confirm n3", "fence confirm n5", RECOVER],
  },
  {
    name: "two of five, of which one had been away",
    scene: { nodes: 5, here: [1, 4], before: [1, 2, 4, 5] },
    commands: ["fence confirm n2", "fence confirm n3", "fence confirm n5", RECOVER],
  },
  {
    name: "one of two without arbiter",
    scene: { nodes: 2, here: [1], before: [1, 2] },
    commands: ["fence confirm n2", RECOVER],
  },
  {
    name: "one of two, and the arbiter is lost too",
    scene: { nodes: 2, here: [1], before: [1, 2], config: { arbiter: "r" } },
    commands: ["fence confirm n2", RECOVER],
  },
  {
    name: "one of two_node after a start",
    scene: { nodes: 2, here: [1], before: [1, 2], running: false, config: TWO_NODE },
    commands: ["fence confirm n2", RECOVER],
  },
];

for (const { name, scene, commands } of CASES) {
  test(`${name}: the advised commands make the view primary, in either order`, () => {
    assert.deepEqual(follow(scene, false), commands);
    assert.deepEqual(follow(scene, true).sort(), commands.toSorted());
  });
}

test("a new node suggests no recovery until the operator has begun one", () => {
  const scene: Scene = { nodes: 3, here: [1], before: [], running: false };
  for (const config of [{}, { waitForAll: true }])
    assert.equal(
      evaluate({ ...scene, config }, { confirmed: [], accepted: false }).reason,
      "n1 started and is waiting for n2, n3.",
    );
  assert.match(evaluate(scene, { confirmed: [2], accepted: false }).reason, /fence confirm n3.*--accept-loss/);
  assert.match(evaluate(scene, { confirmed: [], accepted: true }).reason, /fence confirm n2/);
  assert.equal(evaluate(scene, { confirmed: [2, 3], accepted: true }).primary, true);
});

test("a node seen again after it was confirmed off must be confirmed again", () => {
  const scene: Scene = { nodes: 3, here: [1], before: [1, 2, 3] };
  assert.equal(evaluate(scene, { confirmed: [2, 3], accepted: true }).primary, true);
  const { primary, reason } = evaluate({ ...scene, before: [] }, { confirmed: [2], accepted: true });
  assert.equal(primary, false);
  assert.match(reason, /One step is left: make sure that n3 is off/);
});

test("a recovered minority names its survivors, also if only removed nodes had votes", () => {
  const scene: Scene = { nodes: 3, here: [3], before: [3] };
  assert.equal(evaluate(scene, { confirmed: [], accepted: false }).primary, false);
  assert.deepEqual(evaluate(scene, { confirmed: [1, 2], accepted: true }).survivors, [3]);

  const nodes = [1, 2, 3].map((id) => ({ id, name: `n${id}`, votes: Number(id < 3), isRemoved: id < 3 }));
  assert.deepEqual(follow({ ...scene, config: { nodes } }, false), ["cib recover --accept-loss"]);
});

test("a majority that lacks the expected votes can be recovered", () => {
  const scene: Scene = { nodes: 3, here: [1, 2], before: [1, 2, 3], config: { expectedVotes: 5 } };
  assert.deepEqual(follow(scene, false), ["fence confirm n3", "cib recover --accept-loss"]);
});
