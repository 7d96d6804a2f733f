// Tests that the watchdog agrees with the vote count: a node must not feed its watchdog while the unreachable nodes
// could have quorum. It compares the lease of n2 with `evaluateQuorum` for every partition of 2 to 5 nodes.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parseXml } from "../../../../runtime/formats/xml.ts";
import type { BackendVotes, NodeId, View } from "../../../../runtime/kernel/membership/view.ts";
import type { QuorumConfig } from "../../../../runtime/kernel/quorum/types.ts";
import { evaluateQuorum } from "../../../../runtime/kernel/quorum/votes.ts";
import { WatchdogLease } from "../../../../runtime/kernel/watchdog/lease.ts";
import { Watchdogs } from "../../../../runtime/services/watchdog/watchdogs.ts";
import { importPatched } from "../../../sim/bugs/build.ts";
import { withBug } from "../../../sim/bugs/switch.ts";

const TOTAL_MS = 15_000;
const CIB = parseXml(
  `<cib><configuration><nodes><node id="2" uname="n2"><instance_attributes id="a"><nvpair id="p" name="systole-watchdog" value="${TOTAL_MS}"/></instance_attributes></node></nodes><resources><primitive id="wd" class="stonith" type="systole:watchdog"/></resources></configuration><status/></cib>`,
);
const SELF = 2;

function viewOf(ids: readonly NodeId[], engine: BackendVotes | undefined): View {
  const members = ids.map((id) => ({ id, incarnation: 1, featureLevel: 2, primaryNumber: 1, seniority: 1 }));
  const backend = engine === undefined ? {} : { backendQuorate: true, backendVotes: engine };
  return { id: { number: 1, proposer: 1 }, members, departures: [], ...backend };
}

function verdictOf(config: QuorumConfig, view: View) {
  const before = config.nodes.map(({ id }) => ({ id, incarnation: 1 }));
  const promised = { promisedPrimary: 1, promisedMembers: before, intact: true, fenced: [] };
  const states = view.members.map(({ id, incarnation }) => ({ id, incarnation, ...promised }));
  return evaluateQuorum(config, view, states);
}

/** Whether n2 still counts as safe after the nodes in `silent` have not answered for the whole watchdog timeout. */
function isHeld(config: QuorumConfig, view: View, silent: readonly NodeId[], Service = Watchdogs): boolean {
  const own = { self: SELF, name: "n2", incarnation: 1, nodes: config.nodes, runId: "run", detectionTimeoutMs: 1_000 };
  const watchdogs = new Service({ ...own, quorum: () => config, nextLinkId: () => 1 }, CIB);
  const quorumState = { ...verdictOf(config, view), view, coordinator: 1, established: true, primaryNumber: 1 };
  const order = watchdogs
    .step({ type: "standing", standing: quorumState }, 0)
    .find((effect) => effect.type === "watchdog");
  assert.ok(order?.terms !== undefined);
  const lease = new WatchdogLease({ id: SELF, incarnation: 1 });
  lease.setTerms(order.terms, order.timeoutMs, 0);
  const around = { view, mute: false };
  for (const { id } of view.members.filter((member) => !silent.includes(member.id)))
    lease.receive(id, { type: "vouch", incarnation: 1, to: 1, view: view.id, askedMs: TOTAL_MS }, around, TOTAL_MS);
  return lease.step(around, TOTAL_MS).some((effect) => effect.type === "watchdog" && effect.held);
}

/** What the engine may report while all are together, and to the others once they are cut off. */
function engines(count: number): readonly (readonly [BackendVotes | undefined, BackendVotes | undefined])[] {
  const plain = { expected: count, twoNode: false };
  const twoNode = { ...plain, twoNode: true };
  const device = (votes: number, given: number) => ({ expected: count + votes, twoNode: false, device: given });
  const same = [
    undefined,
    plain,
    { ...plain, expected: count + 2 },
    twoNode,
    device(1, 1),
    device(count - 1, count - 1),
  ];
  return [
    ...same.map((engine) => [engine, engine] as const),
    [plain, twoNode],
    [plain, { ...plain, expected: 1 }],
    [device(1, 0), device(1, 1)],
  ];
}

function* settings(): Iterable<QuorumConfig> {
  for (const count of [2, 3, 4, 5]) {
    const nodes = Array.from({ length: count }, (_, at) => ({ id: at + 1, name: `n${at + 1}`, votes: 1 }));
    const plain = { nodes, mode: "majority" as const, fencing: true, acceptLoss: false };
    yield* [plain, { ...plain, mode: "lowest-id" as const }, { ...plain, expectedVotes: count + 1 }];
    if (count === 2) yield { ...plain, mode: "fence" as const };
  }
}

/** Every partition in which the others have quorum and n2 stays fed. */
function violations(Service = Watchdogs): string[] {
  const found: string[] = [];
  for (const config of settings()) {
    const all = config.nodes.map(({ id }) => id);
    const rest = all.filter((id) => id !== SELF);
    const subsets = Array.from({ length: 2 ** rest.length }, (_, bits) => rest.filter((_, at) => bits & (1 << at)));
    for (const [together, apart] of engines(all.length)) {
      for (const others of subsets.filter((set) => set.length > 0)) {
        if (!verdictOf(config, viewOf(others, apart)).quorate) continue;
        if (isHeld(config, viewOf(all, together), others, Service))
          found.push(JSON.stringify({ ...config, nodes: all.length, together, apart, others }));
      }
    }
  }
  return found;
}

test("no node stays fed while the silent ones could have quorum, under any quorum setting of Systole or the backend", () => {
  assert.deepEqual(violations(), []);
});

test("a watchdog that ignores the backend's quorum settings breaks that rule", async () => {
  const patched = await importPatched<{ Watchdogs: typeof Watchdogs }>("runtime/services/watchdog/watchdogs.ts");
  assert.notDeepEqual(await withBug("watchdog-ignores-backend-quorum", () => violations(patched.Watchdogs)), []);
});

test("a node stays fed while all others answer, unless even all together lack the expected votes", () => {
  for (const config of settings()) {
    const all = config.nodes.map(({ id }) => id);
    for (const [engine] of engines(all.length)) {
      const view = viewOf(all, engine);
      const { votes, quorumVotes, primary } = verdictOf(config, view);
      assert.equal(isHeld(config, view, []), primary || votes >= quorumVotes);
    }
  }
});
