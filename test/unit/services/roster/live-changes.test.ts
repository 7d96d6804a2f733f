// Tests the rules for a change of address, for a replaced machine, and for the votes of a pair that grows or shrinks.

import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { test } from "node:test";
import { element } from "../../../../runtime/kernel/cib/element.ts";
import { given } from "../../../../runtime/kernel/objects.ts";
import { evaluateQuorum } from "../../../../runtime/kernel/quorum/votes.ts";
import { transportAddress } from "../../../../runtime/model/node-list.ts";
import type { Roster } from "../../../../runtime/model/records/roster.ts";
import { DatagramCipher } from "../../../../runtime/node/network/encryption.ts";
import { DOWN } from "../../../../runtime/services/controller/status/node-states.ts";
import { nextVoters, stepTowards, type Votes } from "../../../../runtime/services/controller/voters.ts";
import { followRoutes, requestAddresses } from "../../../../runtime/services/roster/address-changes.ts";
import type { Refusal } from "../../../../runtime/services/roster/contract.ts";
import { commandedChange } from "../../../../runtime/services/roster/coordinator.ts";
import { replaceNode } from "../../../../runtime/services/roster/replacement.ts";

const at = (host: number) => ({ address: `192.0.2.${host}`, port: 7405 });
const node = (id: number) => ({ id, name: `n${id}`, links: [at(id)] });
const PAIR: Roster = { version: 1, nodes: [node(1), node(2)], lastId: 2, removed: [], unstarted: [], outdated: [] };

function accepted(result: Roster | Refusal): Roster {
  if ("refused" in result) assert.fail(result.refused);
  return result;
}

/**
 * The routes on which each member has received datagrams. A route is [sender's id, sender's host, receiver's host],
 * where a host is the last byte of an address.
 */
function reports(byMember: Record<number, [number, number, number][]>) {
  return new Map(
    Object.entries(byMember).map(([id, heard]) => {
      const routes = heard.map(([sender, from, to]) => ({
        node: sender,
        from: transportAddress(at(from)),
        at: transportAddress(at(to)),
      }));
      return [Number(id), { nodes: PAIR.nodes, routes }];
    }),
  );
}

/** Requests the address 192.0.2.`host` for n2. */
const moveTwo = (roster: Roster, host: number, known = reports({})) =>
  requestAddresses(roster, { command: "address", nodes: [{ name: "n2", links: [at(host)] }] }, known);
/** n2 is to move from host 2 to host 22. */
const PENDING = accepted(moveTwo(PAIR, 22));

const VOTING = {
  cib: element("cib"),
  quorum: { nodes: [], mode: "fence", fencing: true, acceptLoss: false },
  view: { id: { number: 1, proposer: 1 }, members: [], departures: [] },
} as const;

test("an address takes effect only when datagrams have arrived in both directions", () => {
  assert.equal(followRoutes(PENDING, reports({ 1: [[2, 22, 1]], 2: [[1, 1, 2]] })), PENDING);
  assert.equal(followRoutes(PENDING, reports({ 1: [[2, 2, 1]], 2: [[1, 1, 22]] })), PENDING);
  const moved = followRoutes(PENDING, reports({ 1: [[2, 22, 1]], 2: [[1, 1, 22]] }));
  assert.deepEqual([moved.nodes[1]?.links, moved.formerLinks], [[at(22)], [{ node: 2, links: [at(2)] }]]);
  assert.equal(followRoutes(moved, reports({ 1: [], 2: [] })), moved, "the old one stays until the files are written");
});

test("an address stays pending while an absent node knows no other", () => {
  assert.equal(followRoutes(PENDING, reports({ 2: [] })), PENDING);
});

test("a pending address is not withdrawn from a node that is heard only there, nor given to another", () => {
  assert.deepEqual(accepted(moveTwo(PENDING, 2, reports({ 1: [[2, 2, 1]] }))).pendingLinks, []);
  assert.ok("refused" in moveTwo(PENDING, 2, reports({ 1: [[2, 22, 1]] })));
  const taken = { command: "address" as const, nodes: [{ name: "n1", links: [at(22)] }] };
  assert.ok("refused" in requestAddresses(PENDING, taken, reports({})));
});

/** What n1 knows when n2 has this node state. */
function factsWith(state: Record<string, string>) {
  const cib = element("cib", {}, [element("status", {}, [element("node_state", { id: "2", ...state })])]);
  return { cib, members: [1], files: new Map(), expectedVotes: undefined };
}

test("a node that has left is neither removed nor replaced while its fence goes on", () => {
  for (const command of ["remove", "replace"] as const) {
    const isRefused = (fenced: string) => {
      const cluster = {
        roster: PAIR,
        keys: {},
        facts: factsWith(DOWN),
        voting: VOTING,
        files: new Map(),
        isKeyOverdue: false,
        takesPeers: true,
      };
      return (
        "refused" in commandedChange({ command, node: "n2" }, { ...cluster, isFencing: (name) => name === fenced })
      );
    };
    assert.deepEqual([isRefused("n2"), isRefused("n3")], [true, false], command);
  }
});

test("only a node that is known to be down is replaced, and a token serves until the new machine has started", () => {
  const command = { command: "replace", node: "n2" } as const;
  assert.ok("refused" in replaceNode(PAIR, command, factsWith({ in_ccm: "false", expected: "member" })));

  const joining = { ...command, links: [at(4)], invitation: "token" };
  const joined = accepted(replaceNode(accepted(replaceNode(PAIR, command, factsWith(DOWN))), joining, factsWith(DOWN)));
  assert.deepEqual([joined.unstarted, joined.replaced], [[2], [{ node: 2, generation: 2, links: [at(2)] }]]);
  assert.ok("refused" in replaceNode({ ...joined, unstarted: [] }, joining, factsWith(DOWN)));
});

test("a replaced machine is recognised, however late its incarnation, and does not displace its successor", () => {
  const common = { key: randomBytes(32), cluster: "shop", featureLevel: 6 };
  const receiver = new DatagramCipher({ ...common, self: 1, incarnation: 1, peers: [2] });
  receiver.setGenerations(new Map([[2, 2]]));
  // Whether a datagram from this incarnation and generation of n2 is refused. Each replacement begins a generation.
  const isRefused = (incarnation: number, generation?: number) => {
    const sender = new DatagramCipher({ ...common, self: 2, incarnation, peers: [1], generation });
    const decrypted = receiver.decrypt(sender.encrypt(1, new Uint8Array(1)));
    return typeof decrypted === "string" ? decrypted : decrypted.isReplaced === true;
  };
  assert.deepEqual([isRefused(90), isRefused(91, 1), isRefused(5, 2), isRefused(6, 3)], [true, true, false, false]);
});

test("two nodes accept a new address, a replacement and a third node", () => {
  const commands = [
    { command: "address" as const, nodes: [{ name: "n2", links: [at(22)] }] },
    { command: "replace" as const, node: "n2" },
    { command: "add" as const, node: node(3) },
  ];
  for (const command of commands) {
    const modes = { voting: VOTING, takesPeers: true, isKeyOverdue: false, isFencing: () => false };
    const situation = { roster: PAIR, keys: {}, facts: factsWith(DOWN), files: new Map(), ...modes };
    assert.equal("refused" in commandedChange(command, situation), false, command.command);
  }
});

interface Voting {
  readonly votes: Votes;
  readonly pair: string | undefined;
}

const votesOf = (...ids: number[]): Votes => new Map(ids.map((id) => [id, 1]));

/** The committed states on the way from one set of votes to another, with all three nodes present. */
function statesBetween(from: Votes, to: Votes): Voting[] {
  const states: Voting[] = [{ votes: from, pair: undefined }];
  for (let { votes, pair } = { votes: from, pair: states[0]?.pair }; ; states.push({ votes, pair })) {
    const step = stepTowards(votes, nextVoters(votes, to, [1, 2, 3], undefined), pair, true);
    if (step.votes === undefined && step.pair === pair) return states;
    [votes, pair] = [step.votes ?? votes, step.pair];
  }
}

/**
 * The quorum verdict for the nodes in `ids`. If `running`, they are a part of a view of all three. Otherwise they have
 * just started.
 */
function verdictOf({ votes, pair }: Voting, ids: readonly number[], running = true) {
  const nodes = [1, 2, 3].map((id) => ({ id, name: `n${id}`, votes: votes.get(id) ?? 0 }));
  const modes = { mode: "fence" as const, fencing: true, acceptLoss: false };
  const chain = { primaryNumber: Number(running), seniority: Number(running) };
  const members = ids.map((id) => ({ id, incarnation: 1, featureLevel: 6, ...chain }));
  const promisedMembers = nodes.map(({ id }) => ({ id, incarnation: 1 }));
  const states = members.map(({ id }) => ({
    id,
    incarnation: 1,
    promisedPrimary: 1,
    promisedMembers,
    intact: true,
    fenced: [],
  }));
  const config = { nodes, ...modes, ...given({ pair: pair?.split(" ").map(Number) }) };
  return evaluateQuorum(config, { id: { number: 2, proposer: 1 }, members, departures: [] }, states);
}

test("while a pair grows or shrinks, any two nodes have quorum, and never outvote a node that has it alone", () => {
  const ways = [statesBetween(votesOf(1, 2), votesOf(1, 2, 3)), statesBetween(votesOf(1, 2, 3), votesOf(1, 2))];
  for (const states of ways) {
    for (const [index, state] of states.entries()) {
      // A commit that a partition interrupts is on some disks only.
      for (const other of states.slice(Math.max(0, index - 1), index + 2)) {
        for (const alone of [1, 2, 3]) {
          const rest = [1, 2, 3].filter((id) => id !== alone);
          assert.ok(verdictOf(state, rest).quorate);
          if (!verdictOf(other, [alone]).quorate) continue;
          assert.equal(verdictOf(state, rest).primary, false, "they must fence it first");
          assert.equal(verdictOf(state, rest, false).quorate, false, "after a restart they wait for it");
        }
      }
    }
  }

  const grown = ways[0]?.at(-1);
  assert.ok(grown !== undefined && verdictOf(grown, [1, 3], false).primary, "three nodes start with any two");
});
