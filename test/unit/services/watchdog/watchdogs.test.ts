// Tests the watchdog machine of n1, one of three nodes: when it promises self-fencing, and when another node counts as
// off.
//
// The test plays the network thread (`answer`) and the fencer (`call`). `order` is the last order for the watchdog
// device. `changes` lists the promises that n1 has written, which are acknowledged at once.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parseXml } from "../../../../runtime/formats/xml.ts";
import type { QuorumState } from "../../../../runtime/kernel/messages.ts";
import type { QuorumConfig } from "../../../../runtime/kernel/quorum/types.ts";
import type { WatchdogOrder } from "../../../../runtime/kernel/watchdog/types.ts";
import { INHERITED_WATCHDOG } from "../../../../runtime/model/fencing/restarts.ts";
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

function quorumState(number: number, ids: readonly number[], more: Partial<QuorumState> = {}): QuorumState {
  const members = ids.map((id) => ({ id, incarnation: 1, featureLevel: 2, primaryNumber: 1, seniority: 1 }));
  const quorate = ids.length > 1;
  const counted = { votes: ids.length, expectedVotes: 3, reason: "", missing: [], primaryNumber: number };
  const view = { id: { number, proposer: ids[0] ?? 0 }, members, departures: [] };
  return { view, coordinator: ids[0] ?? 0, quorate, primary: quorate, established: true, ...counted, ...more };
}

const QUORUM: QuorumConfig = {
  mode: "majority" as const,
  fencing: true,
  acceptLoss: false,
  nodes: NODES.map((node) => ({ ...node, votes: 1 })),
};

/** The watchdogs as node 1 sees them. */
class Harness {
  nowMs = 1_000;
  readonly outcomes: DeviceOutcome[] = [];
  readonly resets: number[] = [];
  readonly changes: string[] = [];
  order: WatchdogOrder | undefined;
  readsSlot = false;
  readonly slots: string[] = [];
  readonly watchdogs: Watchdogs;

  constructor(xml = cib(), quorum: Partial<QuorumConfig> = {}, inheritsWatchdog = false) {
    const config = { self: 1, name: "n1", incarnation: 1, nodes: NODES, runId: "run", detectionTimeoutMs: 1_000 };
    this.watchdogs = new Watchdogs(
      { ...config, inheritsWatchdog, quorum: () => ({ ...QUORUM, ...quorum }) },
      parseXml(xml),
    );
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

  /** Reports that the device is armed, and whether the lease is held under the latest terms. */
  answer(held: boolean): void {
    this.give({ type: "watchdog-device", device: { timeoutMs: this.order?.timeoutMs ?? 0 } });
    for (let number = 0; number !== (this.order?.terms?.number ?? 0); ) {
      number = this.order?.terms?.number ?? 0;
      this.give({ type: "watchdog-word", number, held, resetRequested: false, readsSlot: this.readsSlot });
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
  const harness = new Harness();
  harness.give({ type: "standing", standing: quorumState(1, [1, 2, 3]) });
  assert.equal(harness.order?.terms?.idle, true);
  harness.answer(false);
  assert.deepEqual(harness.changes, []);
  assert.equal(harness.watchdogs.gate(true), true);
  harness.answer(true);
  assert.deepEqual(harness.changes, [`${TOTAL_MS}`]);
  assert.equal(harness.order?.terms?.idle, false);
  harness.give({ type: "cib", cib: parseXml(cib({ promised: [1] })) });
  assert.equal(harness.watchdogs.gate(true), true);
  harness.answer(false);
  assert.equal(harness.watchdogs.gate(true), undefined);
  assert.equal(harness.order?.terms?.idle, false);
});

test("Without quorum a node that has promised counts as idle only once nothing runs on it", () => {
  const harness = new Harness(cib({ promised: [1] }));
  harness.give({ type: "quiet", isQuiet: false });
  harness.give({ type: "standing", standing: quorumState(1, [1, 2, 3]) });
  harness.answer(true);
  harness.give({ type: "standing", standing: quorumState(2, [1]) });
  assert.deepEqual([harness.order?.terms?.idle, harness.order?.terms?.view], [false, undefined]);
  harness.give({ type: "quiet", isQuiet: true });
  assert.equal(harness.order?.terms?.idle, true);
});

test("A promise that cannot be kept is withdrawn, and nothing starts until that is committed", () => {
  const harness = new Harness(cib({ promised: [1] }));
  harness.give({ type: "watchdog-device", device: { problem: "This machine has no /dev/watchdog." } });
  assert.equal(harness.watchdogs.gate(true), undefined);
  harness.give({ type: "standing", standing: quorumState(1, [1, 2, 3]) });
  assert.deepEqual(harness.changes, ["delete"]);
  harness.give({ type: "cib", cib: parseXml(cib()) });
  assert.equal(harness.watchdogs.gate(true), true);
  assert.match(harness.watchdogs.problems.join(), /n1 cannot be fenced by its watchdog\. This machine has no/);
});

test("Where self-fencing would be unsafe, nothing is armed or promised, and the problem is named", () => {
  const cases: readonly (readonly [string, Partial<QuorumConfig>, RegExp])[] = [
    [cib({ options: property("no-quorum-policy", "freeze") }), {}, /no-quorum-policy is freeze/],
    [cib(), { mode: "fence" as const, nodes: QUORUM.nodes.slice(0, 2) }, /arbiter/],
    [cib(), { acceptLoss: true }, /acceptLoss/],
    [cib({ options: property("stonith-watchdog-timeout", "5s") }), {}, /must be \d+ s or more/],
  ];
  for (const [xml, quorum, words] of cases) {
    const harness = new Harness(xml, quorum);
    harness.give({ type: "watchdog-device", device: { timeoutMs: 3_000 } });
    harness.give({ type: "standing", standing: quorumState(1, [1, 2, 3]) });
    assert.equal(harness.order, undefined);
    assert.match(harness.watchdogs.problems.join(), words);
    assert.deepEqual(harness.changes, []);
  }
});

test("With a negative timeout, a node with a slow watchdog promises a time that is long enough for it", () => {
  const harness = new Harness(cib({ device: "", options: property("stonith-watchdog-timeout", "-1") }));
  harness.give({ type: "standing", standing: quorumState(1, [1, 2, 3]) });
  harness.give({ type: "watchdog-device", device: { timeoutMs: 30_000 } });
  harness.answer(true);
  assert.deepEqual([harness.watchdogs.problems, harness.changes], [[], ["65000"]]);
});

test("A lost node counts as off after its timeout in a view with quorum; a new view restarts the timeout", () => {
  const harness = new Harness(cib({ promised: [3] }));
  harness.give({ type: "standing", standing: quorumState(1, [1, 2]) });
  harness.call("setPower", "off");
  harness.pass(TOTAL_MS - 1);
  assert.deepEqual(harness.outcomes, []);
  harness.give({ type: "standing", standing: quorumState(2, [1, 2], { established: false }) });
  harness.pass(TOTAL_MS * 2);
  assert.deepEqual(harness.outcomes, []);
  harness.give({ type: "standing", standing: quorumState(2, [1, 2]) });
  harness.pass(TOTAL_MS);
  assert.deepEqual(harness.outcomes, []);
  harness.pass(TOTAL_MS / 10);
  harness.call("power");
  assert.deepEqual(harness.outcomes, [{ outcome: "done" }, { outcome: "power", power: "off" }]);
  harness.give({ type: "standing", standing: quorumState(3, [1, 2, 3]) });
  harness.call("power");
  assert.deepEqual(harness.outcomes.at(-1), { outcome: "power", power: "on" });
});

test("Without quorum nobody counts as off, however long it lasts", () => {
  const harness = new Harness(cib({ promised: [3] }));
  harness.give({ type: "standing", standing: quorumState(1, [1]) });
  harness.call("setPower", "off");
  harness.pass(TOTAL_MS * 10);
  assert.deepEqual(harness.outcomes, []);
});

test("A node that has promised nothing is never off", () => {
  const harness = new Harness(cib({ promised: [1, 2] }));
  harness.give({ type: "standing", standing: quorumState(1, [1, 2]) });
  harness.call("setPower", "off");
  harness.call("power");
  for (const outcome of harness.outcomes) assert.equal(outcome.outcome, "error");
});

test("A member is asked to let itself be reset, and is off when a later incarnation appears", () => {
  const harness = new Harness(cib({ promised: [3] }));
  harness.give({ type: "standing", standing: quorumState(1, [1, 2, 3]) });
  harness.call("setPower", "off");
  assert.deepEqual(harness.resets, [3]);
  const { view, ...rest } = quorumState(2, [1, 2, 3]);
  const members = view.members.map((member) => (member.id === 3 ? { ...member, incarnation: 2 } : member));
  harness.give({ type: "standing", standing: { ...rest, view: { ...view, members } } });
  assert.deepEqual([harness.outcomes, harness.resets], [[{ outcome: "done" }], [3]]);
});

test("A later incarnation that has taken over the armed watchdog is asked to reset too", () => {
  const harness = new Harness(cib({ promised: [3] }));
  harness.give({ type: "standing", standing: quorumState(1, [1, 2, 3]) });
  harness.call("setPower", "off");

  const status = `<status><node_state id="3" ${INHERITED_WATCHDOG}="true"/></status>`;
  harness.give({ type: "cib", cib: parseXml(cib({ promised: [3] }).replace("<status/>", status)) });
  const { view, ...rest } = quorumState(2, [1, 2, 3]);
  const members = view.members.map((member) => (member.id === 3 ? { ...member, incarnation: 2 } : member));
  harness.give({ type: "standing", standing: { ...rest, view: { ...view, members } } });
  assert.deepEqual([harness.outcomes, harness.resets], [[], [3, 3]]);
});

test("After a crash, a node leaves its armed watchdog alone until it is in a primary view", () => {
  const harness = new Harness(cib({ promised: [1] }), {}, true);
  harness.give({ type: "standing", standing: quorumState(1, [1]) });
  harness.give({ type: "standing", standing: quorumState(2, [1, 2, 3], { established: false }) });
  harness.pass(TOTAL_MS);
  assert.equal(harness.order?.type, undefined);

  harness.give({ type: "standing", standing: quorumState(2, [1, 2, 3]) });
  assert.deepEqual([harness.order?.terms?.idle, harness.order?.terms?.isInherited], [false, true]);
});

test("A node that is to be reset never feeds its watchdog again; a request for an earlier incarnation is ignored", () => {
  const harness = new Harness(cib({ promised: [1] }));
  harness.give({ type: "standing", standing: quorumState(1, [1, 2, 3]) });
  harness.give({ type: "doom", incarnation: 0 });
  assert.equal(harness.order?.terms?.resetRequested, false);
  harness.give({ type: "doom", incarnation: 1 });
  assert.equal(harness.order?.terms?.resetRequested, true);
});

test("With a shared disk, a node promises once it reads its slot, even in the quorum mode for two nodes", () => {
  const harness = new Harness(cib({ device: WITH_DISK }), { mode: "fence" as const });
  harness.give({ type: "standing", standing: quorumState(1, [1, 2]) });
  harness.answer(true);
  assert.deepEqual(harness.changes, []);
  harness.readsSlot = true;
  harness.answer(true);
  assert.deepEqual(harness.changes, [`${TOTAL_MS} /dev/shared`]);
});

test("The timeout of a node with an SBD slot begins when the message is on the disk; a failed write is no fence", () => {
  const harness = new Harness(cib({ device: WITH_DISK, promised: [3] }));
  harness.give({ type: "standing", standing: quorumState(1, [1, 2]) });
  harness.call("setPower", "off");
  assert.deepEqual(harness.slots, ["/dev/shared n3"]);
  harness.pass(TOTAL_MS * 10);
  assert.deepEqual(harness.outcomes, []);
  harness.give({ type: "slot-written", callId: 1 });
  harness.pass(TOTAL_MS);
  assert.deepEqual(harness.outcomes, []);
  harness.pass(TOTAL_MS / 10);
  assert.deepEqual(harness.outcomes, [{ outcome: "done" }]);

  harness.call("setPower", "off");
  harness.give({ type: "slot-written", callId: 2, problem: "The shared disk does not answer." });
  const reason = "The shared disk does not answer.";
  assert.deepEqual(harness.outcomes, [{ outcome: "done" }, { outcome: "error", reason }]);
});

test("A node that leaves something running takes its promise back", () => {
  const harness = new Harness(cib({ promised: [1] }));
  harness.give({ type: "standing", standing: quorumState(1, [1, 2, 3]) });
  harness.answer(true);
  harness.give({ type: "retreat" });
  assert.deepEqual(harness.changes, ["delete"]);
  assert.equal(harness.watchdogs.isReliedOn, false);
});

test("Another disk needs a new promise, and until then no node relies on the slot being read", () => {
  const harness = new Harness(cib({ device: WITH_DISK, promised: [1] }));
  harness.readsSlot = true;
  harness.give({ type: "standing", standing: quorumState(1, [1, 2]) });
  harness.answer(true);
  assert.equal(harness.order?.terms?.usesDisk, true);
  const other = cib({ device: WITH_DISK, promised: [1] }).replace('value="/dev/shared"', 'value="/dev/other"');
  harness.give({ type: "cib", cib: parseXml(other) });
  assert.deepEqual([harness.order?.terms?.disk, harness.order?.terms?.usesDisk], ["/dev/other", false]);
  harness.answer(true);
  assert.deepEqual(harness.changes, [`${TOTAL_MS} /dev/other`]);
});

test("A device that could not be armed is tried again after a minute", () => {
  const harness = new Harness();
  harness.give({ type: "standing", standing: quorumState(1, [1, 2, 3]) });
  harness.give({ type: "watchdog-device", device: { problem: "This machine has no /dev/watchdog." } });
  harness.order = undefined;
  harness.pass(59_000);
  assert.equal(harness.order, undefined);
  harness.pass(1_000);
  harness.answer(true);
  assert.deepEqual(harness.changes, [`${TOTAL_MS}`]);
});
