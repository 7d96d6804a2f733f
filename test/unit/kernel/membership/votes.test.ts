// Tests the choice of a view by votes, on all small connectivity graphs. A scenario gives each node its votes, cuts
// some links of a simulated network (`MembershipNet`), and starts the nodes in some order.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Random } from "../../../../runtime/sim/random.ts";
import { runs } from "../../../runs.ts";
import { MembershipNet } from "../../../sim/membership-net.ts";

type Pair = readonly [number, number];

const ORDERS = ["together", "voters first", "one voter last", "cut later"] as const;

interface Scenario {
  /** The votes of each node, in the order of the ids. */
  readonly votes: readonly number[];
  readonly cuts: readonly Pair[];
  readonly order: (typeof ORDERS)[number];
  /** Nodes that count one vote for each, until they share a view, and thus the log, with another node. */
  readonly misinformed: readonly number[];
  /** The misinformed nodes keep counting that way. */
  readonly neverLearn?: boolean;
}

function subsets<Item>(items: readonly Item[]): Item[][] {
  return Array.from({ length: 2 ** items.length }, (_, mask) => items.filter((_item, bit) => (mask >> bit) & 1));
}

function pairsOf(ids: readonly number[]): Pair[] {
  return ids.flatMap((a) => ids.filter((b) => a < b).map((b): Pair => [a, b]));
}

/** Chooses for each pair what to cut: one direction, the other, or both. */
function directed(pairs: readonly Pair[], random: Random): Pair[] {
  return pairs.flatMap(([a, b]) => {
    const [there, back]: [Pair, Pair] = [
      [a, b],
      [b, a],
    ];
    return random.pick([[there], [back], [there, back]]);
  });
}

function netOf({ votes, misinformed, neverLearn }: Omit<Scenario, "cuts" | "order">): MembershipNet {
  const known = new Map(votes.map((count, index) => [index + 1, count]));
  const net = new MembershipNet({
    nodes: votes.length,
    heartbeatIntervalMs: 250,
    votes: (id) => (misinformed.includes(id) ? undefined : known),
  });

  net.onEvent = ({ node, effect }) => {
    if (!neverLearn && effect.type === "view" && effect.view.members.some(({ id }) => !misinformed.includes(id)))
      net.at(net.nowMs + 100, () => net.input(node, { type: "votes", votes: known }));
  };
  return net;
}

function membersOf(net: MembershipNet, id: number): number[] {
  return net.membersSeenBy(id).split(" ").map(Number);
}

/**
 * Runs a scenario until it has settled. Asserts that the voters' views then lose no member for longer than an exclusion
 * lasts.
 */
function settled(scenario: Scenario): MembershipNet {
  const { votes, cuts, order } = scenario;
  const net = netOf(scenario);
  const voters = net.ids.filter((id) => votes[id - 1] !== 0);
  const early = {
    together: [],
    "voters first": voters,
    "one voter last": net.ids.filter((id) => id !== voters.at(-1)),
    "cut later": net.ids,
  }[order];

  for (const id of net.ids) net.at(early.some((first) => first === id) ? 1 : 600, () => net.start(id));
  for (const [from, to] of cuts) net.at(order === "cut later" ? 600 : 0, () => net.cut(from, to));
  net.run(8_000);

  for (let second = 0; second < 6; second++) {
    const before = voters.map((id) => ({ id, members: membersOf(net, id) }));
    net.run(1_000);
    const keepsAll = before.every(({ id, members }) => members.every((member) => membersOf(net, id).includes(member)));
    assert.ok(keepsAll, `late eviction: ${JSON.stringify(scenario)}`);
  }
  assert.ok(
    net.runUntil(() => net.ids.every((id) => net.agree(membersOf(net, id))), 100),
    JSON.stringify(scenario),
  );
  return net;
}

/** No voter ever loses another, and they all meet. */
function assertVotersStay(scenario: Scenario): void {
  const net = settled(scenario);
  const isVoter = (id: number) => scenario.votes[id - 1] !== 0;
  const voters = net.ids.filter(isVoter);

  for (const voter of voters) {
    const counts = net.events.flatMap(({ node, effect }) =>
      node === voter && effect.type === "view" ? [effect.view.members.filter(({ id }) => isVoter(id)).length] : [],
    );
    const neverFalls = counts.every((count, index) => count >= (counts[index - 1] ?? 0));
    assert.ok(neverFalls && counts.at(-1) === voters.length, `${counts}: ${JSON.stringify(scenario)}`);
  }
}

function* withLinkedVoters(ids: readonly number[]): Generator<Scenario> {
  const random = new Random("directions");
  for (const voters of subsets(ids).filter(({ length }) => length >= 2)) {
    const others = ids.filter((id) => !voters.includes(id));
    const votes = ids.map((id) => Number(voters.includes(id)));
    for (const pairs of subsets(pairsOf(ids).filter((pair) => pair.some((id) => others.includes(id)))))
      for (const order of ORDERS)
        yield { votes, cuts: directed(pairs, random), order, misinformed: random.pick([[], others]) };
  }
}

function sample(scenarios: readonly Scenario[], count: number): readonly Scenario[] {
  return new Random("sample").shuffled(scenarios).slice(0, runs(count));
}

test("voters that reach each other stay together, on every graph of four nodes", () => {
  const scenarios = [...withLinkedVoters([1, 2, 3, 4])];
  for (const scenario of sample(scenarios, scenarios.length)) assertVotersStay(scenario);
});

test("voters that reach each other stay together, on graphs of five nodes", () => {
  for (const scenario of sample([...withLinkedVoters([1, 2, 3, 4, 5])], 500)) assertVotersStay(scenario);
});

test("with any weights, the clique with the most votes forms, and views rest even if voters count differently", () => {
  const ids = [1, 2, 3, 4];
  const random = new Random("weights");
  const graphs = subsets(pairsOf(ids));

  for (let run = 0; run < runs(4 * graphs.length); run++) {
    const cuts = directed(graphs[run % graphs.length] ?? [], random);
    const votes = ids.map(() => random.integer(0, 3));
    const scenario = { votes, cuts, order: random.pick(ORDERS), misinformed: [] };
    const weigh = (nodes: number[]) => nodes.reduce((sum, id) => sum + (votes[id - 1] ?? 0), 0);

    const net = settled(scenario);
    const cliques = subsets(ids).filter((nodes) => !cuts.some((cut) => cut.every((id) => nodes.includes(id))));
    const views = cliques.filter((nodes) => net.agree(nodes));
    assert.equal(Math.max(...views.map(weigh)), Math.max(...cliques.map(weigh)), JSON.stringify(scenario));

    settled({ ...scenario, neverLearn: true, misinformed: ids.filter(() => random.chance(0.5)) });
  }
});

test("joiners without a vote neither displace a member without one, nor tip the balance for a voter", () => {
  for (const votes of [
    [1, 0, 0, 0],
    [1, 1, 1, 0],
  ]) {
    const net = netOf({ votes, misinformed: [3, 4] });
    net.partition([2], [3, 4]);
    for (const id of net.ids) net.at(id <= 2 ? 0 : 600, () => net.start(id));
    net.run(15_000);

    assert.ok(net.agree([1, 2]), `${votes}`);
  }
});

test("a returning voter gets time to find a running member without a vote, before it takes its place", () => {
  const net = netOf({ votes: [1, 0, 1], misinformed: [] });
  for (const id of [1, 2]) net.start(id);
  net.run(600);
  for (const id of [1, 2]) net.input(id, { type: "chain", chain: { primaryNumber: 1, seniority: 1 } });

  net.partition([2], [3]);
  net.start(3);
  net.run(5_000);
  assert.ok(net.agree([1, 2]));
  assert.ok(net.runUntil(() => net.agree([1, 3]), 10_000));
});

test("every node names the broken link once, and no other", () => {
  const net = settled({ votes: [1, 1, 0], cuts: [[3, 2]], order: "voters first", misinformed: [3] });

  for (const id of net.ids) {
    const named = net.events.flatMap(({ node, effect }) =>
      node === id && effect.type === "note" ? (effect.text.match(/node \d/g) ?? []) : [],
    );
    assert.deepEqual(named, ["node 2", "node 3"]);
  }
});
