import assert from "node:assert/strict";
import { test } from "node:test";
import { parseXml } from "../../../../runtime/compat/xml.ts";
import type { QuorumState } from "../../../../runtime/kernel/messages.ts";
import type { QuorumConfig } from "../../../../runtime/kernel/quorum/types.ts";
import type { WatchdogOrder } from "../../../../runtime/kernel/watchdog/types.ts";
import type { DeviceCall, DeviceOutcome } from "../../../../runtime/services/calls.ts";
import {
  Watchdogs,
  type WatchdogsEffect,
  type WatchdogsInput,
} from "../../../../runtime/services/watchdog/watchdogs.ts";

const DEVICE = `<primitive id="wd" class="stonith" type="systole:watchdog"/>`;
const NODES = [1, 2, 3].map((id) => ({ id, name: `n${id}` }));
const TOTAL_MS = 15_000;

interface Wanted {
  readonly device?: string;
  readonly options?: string;
  readonly promised?: readonly number[];
}

function cib({ device = DEVICE, options = "", promised = [] }: Wanted = {}): string {
  const disk = device === WITH_DISK ? " /dev/shared" : "";
  const attributes = (id: number) =>
    promised.includes(id)
      ? `<instance_attributes id="a${id}"><nvpair id="p${id}" name="systole-watchdog" value="${TOTAL_MS}${disk}"/></instance_attributes>`
      : "";
  const nodes = NODES.map(({ id, name }) => `<node id="${id}" uname="${name}">${attributes(id)}</node>`).join("");
  return `<cib><configuration><crm_config><cluster_property_set id="o">${options}</cluster_property_set></crm_config><nodes>${nodes}</nodes><resources>${device}</resources></configuration><status/></cib>`;
}

const WITH_DISK = `<primitive id="wd" class="stonith" type="systole:watchdog"><instance_attributes id="i"><nvpair id="d" name="disk" value="/dev/shared"/></instance_attributes></primitive>`;

const property = (name: string, value: string) => `<nvpair id="${name}" name="${name}" value="${value}"/>`;

function standing(number: number, ids: readonly number[], more: Partial<QuorumState> = {}): QuorumState {
  const members = ids.map((id) => ({ id, incarnation: 1, featureLevel: 2, primaryNumber: 1, seniority: 1 }));
  const quorate = ids.length > 1;
  const counted = { votes: ids.length, expectedVotes: 3, reason: "", missing: [], primaryNumber: number };
  const view = { id: { number, proposer: ids[0] ?? 0 }, members, departures: [] };
  return { view, coordinator: ids[0] ?? 0, quorate, primary: quorate, established: true, ...counted, ...more };
}

const QUORUM: QuorumConfig = {
  twoNode: false,
  waitForAll: false,
  autoTieBreaker: false,
  fencing: true,
  acceptLoss: false,
  nodes: NODES.map((node) => ({ ...node, votes: 1 })),
};

/** The watchdogs as node 1 sees them. */
class Bench {
  nowMs = 1_000;
  readonly outcomes: DeviceOutcome[] = [];
  readonly resets: number[] = [];
  readonly changes: string[] = [];
  order: WatchdogOrder | undefined;
  readsSlot = false;
  readonly slots: string[] = [];
  readonly watchdogs: Watchdogs;

  constructor(xml = cib(), quorum: Partial<QuorumConfig> = {}) {
    const config = { self: 1, name: "n1", incarnation: 1, nodes: NODES, runId: "run", detectionTimeoutMs: 1_000 };
    this.watchdogs = new Watchdogs({ ...config, quorum: () => ({ ...QUORUM, ...quorum }) }, parseXml(xml));
  }

  give(input: WatchdogsInput): void {
    for (const effect of this.watchdogs.step(input, this.nowMs)) this.#take(effect);
  }

  #take(effect: WatchdogsEffect): void {
    if (effect.type === "watchdog") this.order = effect;
    else if (effect.type === "outcome") this.outcomes.push(effect.outcome);
    else if (effect.type === "reset") this.resets.push(effect.node);
    else if (effect.type === "slot-write") this.slots.push(`${effect.disk} ${effect.node}`);
    else if (effect.type === "change") {
      const [edit] = effect.request.edits;
      this.changes.push(edit?.edit === "set" ? `${edit.attributes["value"]}` : (edit?.edit ?? "none"));
      this.give({ type: "answer", requestId: effect.request.id, outcome: { outcome: "done", version: VERSION } });
    }
  }

  /** The device is armed, and the others grant this node a lease, or not. */
  answer(held: boolean): void {
    this.give({ type: "watchdog-device", device: { timeoutMs: this.order?.timeoutMs ?? 0 } });
    for (let number = 0; number !== (this.order?.terms?.number ?? 0); ) {
      number = this.order?.terms?.number ?? 0;
      this.give({ type: "watchdog-word", number, held, doomed: false, readsSlot: this.readsSlot });
    }
  }

  call(verb: DeviceCall["verb"], want?: "on" | "off", target = "n3"): void {
    const device = { id: "wd", type: "systole:watchdog", parameters: {} };
    const call = { id: this.outcomes.length + 1, device, verb, target, timeoutMs: 60_000, ...(want && { want }) };
    this.give({ type: "call", call });
  }

  pass(ms: number): void {
    this.nowMs += ms;
    this.give({ type: "tick" });
  }
}

const VERSION = { adminEpoch: 0, epoch: 1, numUpdates: 0 };

test("A node promises only with an armed watchdog and a lease; from then on nothing starts without them", () => {
  const bench = new Bench();
  bench.give({ type: "standing", standing: standing(1, [1, 2, 3]) });
  assert.equal(bench.order?.terms?.idle, true);
  bench.answer(false);
  assert.deepEqual(bench.changes, []);
  assert.equal(bench.watchdogs.gate(true), true);
  bench.answer(true);
  assert.deepEqual(bench.changes, [`${TOTAL_MS}`]);
  assert.equal(bench.order?.terms?.idle, false);
  bench.give({ type: "cib", cib: parseXml(cib({ promised: [1] })) });
  assert.equal(bench.watchdogs.gate(true), true);
  bench.answer(false);
  assert.equal(bench.watchdogs.gate(true), undefined);
  assert.equal(bench.order?.terms?.idle, false);
});

test("Without quorum a node that has promised counts as idle only once nothing runs on it", () => {
  const bench = new Bench(cib({ promised: [1] }));
  bench.give({ type: "quiet", isQuiet: false });
  bench.give({ type: "standing", standing: standing(1, [1, 2, 3]) });
  bench.answer(true);
  bench.give({ type: "standing", standing: standing(2, [1]) });
  assert.deepEqual([bench.order?.terms?.idle, bench.order?.terms?.view], [false, undefined]);
  bench.give({ type: "quiet", isQuiet: true });
  assert.equal(bench.order?.terms?.idle, true);
});

test("A promise that cannot be kept is taken back, and nothing starts before", () => {
  const bench = new Bench(cib({ promised: [1] }));
  bench.give({ type: "watchdog-device", device: { problem: "This machine has no /dev/watchdog." } });
  assert.equal(bench.watchdogs.gate(true), undefined);
  bench.give({ type: "standing", standing: standing(1, [1, 2, 3]) });
  assert.deepEqual(bench.changes, ["delete"]);
  bench.give({ type: "cib", cib: parseXml(cib()) });
  assert.equal(bench.watchdogs.gate(true), true);
  assert.match(bench.watchdogs.problems.join(), /n1 cannot be fenced by its watchdog\. This machine has no/);
});

test("Conditions that forbid the use of watchdogs", () => {
  const cases: readonly (readonly [string, Partial<QuorumConfig>, RegExp])[] = [
    [cib({ options: property("no-quorum-policy", "freeze") }), {}, /no-quorum-policy is freeze/],
    [cib(), { twoNode: true, nodes: QUORUM.nodes.slice(0, 2) }, /arbiter/],
    [cib(), { acceptLoss: true }, /acceptLoss/],
    [cib({ options: property("stonith-watchdog-timeout", "5s") }), {}, /must be \d+ s or more/],
  ];
  for (const [xml, quorum, words] of cases) {
    const bench = new Bench(xml, quorum);
    bench.give({ type: "watchdog-device", device: { timeoutMs: 3_000 } });
    bench.give({ type: "standing", standing: standing(1, [1, 2, 3]) });
    assert.equal(bench.order, undefined);
    assert.match(bench.watchdogs.problems.join(), words);
    assert.deepEqual(bench.changes, []);
  }
});

test("A lost node counts as off after its timeout in a view with quorum; a new view restarts the timeout", () => {
  const bench = new Bench(cib({ promised: [3] }));
  bench.give({ type: "standing", standing: standing(1, [1, 2]) });
  bench.call("setPower", "off");
  bench.pass(TOTAL_MS - 1);
  assert.deepEqual(bench.outcomes, []);
  bench.give({ type: "standing", standing: standing(2, [1, 2], { established: false }) });
  bench.pass(TOTAL_MS * 2);
  assert.deepEqual(bench.outcomes, []);
  bench.give({ type: "standing", standing: standing(2, [1, 2]) });
  bench.pass(TOTAL_MS);
  assert.deepEqual(bench.outcomes, []);
  bench.pass(TOTAL_MS / 10);
  bench.call("power");
  assert.deepEqual(bench.outcomes, [{ outcome: "done" }, { outcome: "power", power: "off" }]);
  bench.give({ type: "standing", standing: standing(3, [1, 2, 3]) });
  bench.call("power");
  assert.deepEqual(bench.outcomes.at(-1), { outcome: "power", power: "on" });
});

test("Without quorum nobody counts as off, however long it lasts", () => {
  const bench = new Bench(cib({ promised: [3] }));
  bench.give({ type: "standing", standing: standing(1, [1]) });
  bench.call("setPower", "off");
  bench.pass(TOTAL_MS * 10);
  assert.deepEqual(bench.outcomes, []);
});

test("A node that has promised nothing is never off", () => {
  const bench = new Bench(cib({ promised: [1, 2] }));
  bench.give({ type: "standing", standing: standing(1, [1, 2]) });
  bench.call("setPower", "off");
  bench.call("power");
  for (const outcome of bench.outcomes) assert.equal(outcome.outcome, "error");
});

test("A member is asked to let itself be reset, and is off when a later incarnation appears", () => {
  const bench = new Bench(cib({ promised: [3] }));
  bench.give({ type: "standing", standing: standing(1, [1, 2, 3]) });
  bench.call("setPower", "off");
  assert.deepEqual(bench.resets, [3]);
  const { view, ...rest } = standing(2, [1, 2, 3]);
  const members = view.members.map((member) => (member.id === 3 ? { ...member, incarnation: 2 } : member));
  bench.give({ type: "standing", standing: { ...rest, view: { ...view, members } } });
  assert.deepEqual([bench.outcomes, bench.resets], [[{ outcome: "done" }], [3]]);
});

test("A node that is to be reset never feeds its watchdog again; a request for an earlier incarnation is ignored", () => {
  const bench = new Bench(cib({ promised: [1] }));
  bench.give({ type: "standing", standing: standing(1, [1, 2, 3]) });
  bench.give({ type: "doom", incarnation: 0 });
  assert.equal(bench.order?.terms?.doomed, false);
  bench.give({ type: "doom", incarnation: 1 });
  assert.equal(bench.order?.terms?.doomed, true);
});

test("With a shared disk, a node promises only when it reads its slot, and so do two nodes alone", () => {
  const bench = new Bench(cib({ device: WITH_DISK }), { twoNode: true });
  bench.give({ type: "standing", standing: standing(1, [1, 2]) });
  bench.answer(true);
  assert.deepEqual(bench.changes, []);
  bench.readsSlot = true;
  bench.answer(true);
  assert.deepEqual(bench.changes, [`${TOTAL_MS} /dev/shared`]);
});

test("The timeout of a node with an SBD slot begins when the message is on the disk; a failed write is no fence", () => {
  const bench = new Bench(cib({ device: WITH_DISK, promised: [3] }));
  bench.give({ type: "standing", standing: standing(1, [1, 2]) });
  bench.call("setPower", "off");
  assert.deepEqual(bench.slots, ["/dev/shared n3"]);
  bench.pass(TOTAL_MS * 10);
  assert.deepEqual(bench.outcomes, []);
  bench.give({ type: "slot-written", callId: 1 });
  bench.pass(TOTAL_MS);
  assert.deepEqual(bench.outcomes, []);
  bench.pass(TOTAL_MS / 10);
  assert.deepEqual(bench.outcomes, [{ outcome: "done" }]);

  bench.call("setPower", "off");
  bench.give({ type: "slot-written", callId: 2, problem: "The shared disk does not answer." });
  const reason = "The shared disk does not answer.";
  assert.deepEqual(bench.outcomes, [{ outcome: "done" }, { outcome: "error", reason }]);
});

test("A node that leaves something running takes its promise back", () => {
  const bench = new Bench(cib({ promised: [1] }));
  bench.give({ type: "standing", standing: standing(1, [1, 2, 3]) });
  bench.answer(true);
  bench.give({ type: "retreat" });
  assert.deepEqual(bench.changes, ["delete"]);
  assert.equal(bench.watchdogs.isReliedOn, false);
});

test("Another disk needs a new promise, and until then no node relies on the slot being read", () => {
  const bench = new Bench(cib({ device: WITH_DISK, promised: [1] }));
  bench.readsSlot = true;
  bench.give({ type: "standing", standing: standing(1, [1, 2]) });
  bench.answer(true);
  assert.equal(bench.order?.terms?.usesDisk, true);
  const other = cib({ device: WITH_DISK, promised: [1] }).replace('value="/dev/shared"', 'value="/dev/other"');
  bench.give({ type: "cib", cib: parseXml(other) });
  assert.deepEqual([bench.order?.terms?.disk, bench.order?.terms?.usesDisk], ["/dev/other", false]);
  bench.answer(true);
  assert.deepEqual(bench.changes, [`${TOTAL_MS} /dev/other`]);
});

test("A device that could not be armed is tried again after a minute", () => {
  const bench = new Bench();
  bench.give({ type: "standing", standing: standing(1, [1, 2, 3]) });
  bench.give({ type: "watchdog-device", device: { problem: "This machine has no /dev/watchdog." } });
  bench.order = undefined;
  bench.pass(59_000);
  assert.equal(bench.order, undefined);
  bench.pass(1_000);
  bench.answer(true);
  assert.deepEqual(bench.changes, [`${TOTAL_MS}`]);
});
