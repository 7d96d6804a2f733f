// Tests the course of a fence: read-back, retries, levels, delays, the choice of the caller, and the history.
//
// `Harness` is the fencer of n1. n2 is a member, and n3, the default target, is absent. Nothing answers by itself: a
// test answers each device call with `done`, `power` or `answer`, and moves the clock with `tick`.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parseXml } from "../../../../runtime/formats/xml.ts";
import { MESSAGE_LIMITS } from "../../../../runtime/kernel/limits.ts";
import type { DeviceCall, DeviceOutcome } from "../../../../runtime/services/calls.ts";
import {
  Fencer,
  type FencerConfig,
  type FencerEffect,
  type FencerInput,
} from "../../../../runtime/services/fencer/fencer.ts";
import { POLL_FIRST_MS } from "../../../../runtime/services/fencer/switching.ts";

function device(id: string, settings: Record<string, string> = {}, type = "systole:dummy"): string {
  const pairs = Object.entries(settings).map(
    ([name, value]) => `<nvpair id="${id}-${name}" name="${name}" value="${value}"/>`,
  );
  return `<primitive id="${id}" class="stonith" type="${type}"><instance_attributes id="${id}-ia">${pairs.join("")}</instance_attributes></primitive>`;
}

function cib(resources: string, more = ""): string {
  return `<cib><configuration><crm_config/><nodes/><resources>${resources}</resources>${more}</configuration><status/></cib>`;
}

/** A fencer on n1 of three nodes. */
class Harness {
  nowMs = 1000;
  readonly calls: { node: number; call: DeviceCall }[] = [];
  readonly outcomes: (FencerEffect & { type: "fence-outcome" })[] = [];
  readonly aborted: number[] = [];
  readonly fencer: Fencer;

  constructor(xml: string, random = 0.5, more: Partial<FencerConfig> = {}) {
    let id = 0;
    const nextCallId = () => {
      id += 1;
      return id;
    };
    const nodes = [1, 2, 3].map((number) => ({ id: number, name: `n${number}` }));
    this.fencer = new Fencer({ self: 1, nodes, random: () => random, nextCallId, ...more });
    this.give({ type: "cib", cib: parseXml(xml) });
    this.members(1, 2);
  }

  give(input: FencerInput): void {
    for (const effect of this.fencer.step(input, this.nowMs)) {
      if (effect.type === "plugin-call") this.calls.push(effect);
      else if (effect.type === "fence-outcome") this.outcomes.push(effect);
      else if (effect.type === "plugin-abort") this.aborted.push(effect.id);
    }
  }

  /** Sets the members of the view, all in their first incarnation. */
  members(...ids: number[]): void {
    this.give({ type: "members", members: ids.map((id) => ({ id, incarnation: 1 })) });
  }

  fence(action: "off" | "reboot" | "on" = "off", more: { target?: string; delayMs?: number } = {}): void {
    const { target = "n3", delayMs = 0 } = more;
    this.give({ type: "fence", target, action, timeoutMs: 60_000, delayMs, why: "it is lost" });
  }

  /** Answers the last call. */
  answer(outcome: DeviceOutcome): void {
    const last = this.calls.at(-1);
    this.give({ type: "plugin-outcome", kind: "fence-device", by: last?.node ?? 0, id: last?.call.id ?? 0, outcome });
  }

  done(): void {
    this.answer({ outcome: "done" });
  }

  power(power: "on" | "off" | "unknown"): void {
    this.answer({ outcome: "power", power });
  }

  tickTo(nowMs: number): void {
    this.nowMs = nowMs;
    this.give({ type: "tick" });
  }

  /** Advances the clock to the fencer's next deadline. */
  tick(): void {
    const deadlineMs = this.fencer.deadlineMs();
    assert(deadlineMs !== undefined);
    this.tickTo(Math.max(this.nowMs, deadlineMs));
  }

  /** The progress of the fences and power-ons that are under way. */
  get under(): string[] {
    return this.fencer.underWay(this.nowMs).map(({ what }) => what);
  }

  /** "CALLER DEVICE VERB [WANT] TARGET" of each call. The verb `power` reads the power, and `setPower` switches it. */
  get log(): string[] {
    return this.calls.map(
      ({ node, call }) => `n${node} ${call.device.id} ${call.verb}${call.want ? ` ${call.want}` : ""} ${call.target}`,
    );
  }
}

test("off is sent, verified at once, and counts only when verified", () => {
  const harness = new Harness(cib(device("power")));
  harness.fence();
  harness.done();
  harness.power("on");
  assert.equal(harness.outcomes.length, 0);
  assert.equal(harness.fencer.deadlineMs(), harness.nowMs + POLL_FIRST_MS);
  harness.tick();
  harness.power("off");
  assert.deepEqual(harness.log, ["n1 power setPower off n3", "n1 power power n3", "n1 power power n3"]);
  assert.equal(harness.outcomes[0]?.ok, true);
  assert.equal(harness.outcomes[0]?.record.device, "power");
  assert.equal(harness.fencer.deadlineMs(), undefined);
});

test("a reboot is confirmed at off; a failed on does not revoke that", () => {
  const harness = new Harness(cib(device("power")));
  harness.fence("reboot");
  harness.done();
  harness.power("off");
  assert.equal(harness.outcomes.length, 1);
  assert.equal(harness.outcomes[0]?.ok, true);
  assert.equal(harness.log.at(-1), "n1 power setPower on n3");
  for (let i = 0; i < 8 && harness.under.length > 0; i++) {
    harness.answer({ outcome: "error", reason: "broken" });
    if (harness.under.length > 0) harness.tick();
  }
  harness.tickTo(200_000);
  harness.tickTo(400_000);
  assert.equal(harness.outcomes.length, 1);
  assert.deepEqual(
    harness.fencer.history.map((record) => record.state),
    ["done"],
  );
});

test("after a switching error the power state is still read", () => {
  const harness = new Harness(cib(device("power")));
  harness.fence();
  harness.answer({ outcome: "error", reason: "session lost" });
  harness.power("off");
  assert.equal(harness.outcomes[0]?.ok, true);
});

test("a device that refuses is read once and retried, then the next one is used, without waiting for the deadline", () => {
  const harness = new Harness(cib(device("a", { pcmk_off_retries: "2" }) + device("b")));
  harness.fence();
  const startedMs = harness.nowMs;
  for (let attempt = 1; attempt <= 2; attempt += 1) {
    harness.answer({ outcome: "error", reason: "no such outlet" });
    harness.power("on");
    if (attempt === 1) harness.tick();
  }
  assert.equal(harness.calls.at(-1)?.call.device.id, "b");
  assert.ok(harness.nowMs - startedMs <= POLL_FIRST_MS);
  assert.deepEqual(harness.outcomes, []);
});

test("a device that lies never confirms; the next one is tried, and without one the fence fails", () => {
  const harness = new Harness(cib(device("a") + device("b")));
  harness.fence();
  for (let i = 0; i < 1000 && harness.outcomes.length === 0; i++) {
    const call = harness.calls.at(-1)?.call;
    const before = harness.calls.length;
    if (call?.verb === "setPower") harness.done();
    else harness.power("on");
    if (harness.outcomes.length === 0 && harness.calls.length === before) harness.tick();
  }
  assert.equal(harness.outcomes[0]?.ok, false);
  assert.match(harness.outcomes[0]?.record.text ?? "", /b: the power is still read as on/);
  assert(harness.log.includes("n1 b setPower off n3"));
  assert(harness.nowMs >= 1000 + 2 * 59_000, "both devices had their time");
});

test("a device that hangs has the whole timeout, is aborted then, and is not read afterwards", () => {
  const harness = new Harness(cib(device("power")));
  harness.fence();
  assert.equal(harness.calls[0]?.call.timeoutMs, 60_000);
  harness.tickTo(60_999);
  assert.deepEqual(harness.aborted, []);
  harness.tickTo(61_000);
  assert.equal(harness.aborted.length, 1);
  assert.deepEqual(harness.log, ["n1 power setPower off n3"]);
  assert.equal(harness.outcomes[0]?.ok, false);
});

test("levels are tried in order; all devices of a level are switched off before any is switched on", () => {
  const topology = `<fencing-topology><fencing-level id="l2" target="n3" index="2" devices="b,c"/><fencing-level id="l1" target="n3" index="1" devices="a"/></fencing-topology>`;
  const harness = new Harness(cib(device("a", { pcmk_reboot_retries: "1" }) + device("b") + device("c"), topology));
  harness.fence("reboot");
  for (let i = 0; i < 100 && !harness.log.includes("n1 b setPower off n3"); i++) {
    harness.answer({ outcome: "error", reason: "no route" });
    if (harness.fencer.deadlineMs() !== undefined && !harness.log.includes("n1 b setPower off n3")) harness.tick();
  }
  const from = harness.calls.length - 1;
  harness.done();
  harness.power("off");
  harness.done();
  assert.equal(harness.outcomes.length, 0, "half a level is no fence");
  harness.power("off");
  assert.equal(harness.outcomes[0]?.ok, true);
  assert.equal(harness.outcomes[0]?.record.device, "b,c");
  harness.done();
  harness.power("on");
  harness.done();
  harness.power("on");
  assert.deepEqual(
    harness.log.slice(from).filter((line) => line.includes("setPower")),
    ["n1 b setPower off n3", "n1 c setPower off n3", "n1 b setPower on n3", "n1 c setPower on n3"],
  );
});

test("the progress of a fence and its earlier failures are reported", () => {
  const harness = new Harness(cib(device("a", { pcmk_off_retries: "1", pcmk_delay_base: "5s" }) + device("b")));
  harness.fence();
  assert.deepEqual(harness.under, ["fencing of n3 by a (begins in 5 s)"]);
  harness.tick();
  assert.deepEqual(harness.under, ["fencing of n3 by a (try 1 of 1, 60 s left)"]);
  harness.answer({ outcome: "error", reason: "no route" });
  harness.answer({ outcome: "error", reason: "no route" });
  assert.deepEqual(harness.under, ["fencing of n3 by b (try 1 of 2, 60 s left)"]);
  harness.done();
  harness.power("off");
  assert.equal(harness.outcomes[0]?.record.text, "it is lost. Earlier attempts failed: a: no route (tried from n1)");
});

test("by default a third-party agent switches one node at a time, and our own devices all at once", () => {
  const started = (type: string, settings = {}) => {
    const harness = new Harness(cib(device("power", settings, type)));
    for (const target of ["n3", "n2"]) harness.fence("off", { target });
    return harness;
  };
  const waiting = started("fence_apc");
  assert.deepEqual(waiting.log, ["n1 power setPower off n3"]);
  assert.match(waiting.under[1] ?? "", /which is busy/);
  waiting.done();
  waiting.power("off");
  assert.equal(waiting.log.at(-1), "n1 power setPower off n2");
  for (const other of [started("systole:dummy"), started("fence_apc", { pcmk_action_limit: "-1" })])
    assert.deepEqual(other.log, ["n1 power setPower off n3", "n1 power setPower off n2"]);
});

test("a second request joins the fence, and off overrides reboot", () => {
  const harness = new Harness(cib(device("power")));
  harness.fence("reboot");
  harness.fence("off");
  assert.equal(harness.calls.length, 1);
  harness.done();
  harness.power("off");
  assert.equal(harness.outcomes.length, 1);
  assert.equal(harness.under.length, 0, "it stays off");
});

test("pcmk_host_list selects the device, pcmk_host_map names the plug, and pcmk_reboot_action=off omits the on", () => {
  const other = device("a", { pcmk_host_list: "n1 n2" });
  const mapped = device("b", { pcmk_host_map: "n3:port7;n2:port8", pcmk_reboot_action: "off", address: "1.2.3.4" });
  const harness = new Harness(cib(other + mapped));
  harness.fence("reboot");
  assert.deepEqual(harness.log, ["n1 b setPower off port7"]);
  assert.deepEqual(harness.calls[0]?.call.device.parameters, { address: "1.2.3.4" });
  harness.done();
  harness.power("off");
  assert.equal(harness.under.length, 0);
});

test("a script gets its pcmk_ parameters as well", () => {
  const harness = new Harness(cib(device("a", { pcmk_host_list: "n3" }, "fence_apc")));
  harness.fence();
  assert.deepEqual(harness.calls[0]?.call.device.parameters, { pcmk_host_list: "n3" });
});

test("a fence waits for the requested delay plus the device's base or random delay", () => {
  const harness = new Harness(cib(device("power", { pcmk_delay_base: "2s", pcmk_delay_max: "4s" })), 0.5);
  harness.fence("off", { delayMs: 1000 });
  assert.equal(harness.calls.length, 0);
  assert.equal(harness.fencer.deadlineMs(), 1000 + 1000 + 3000);
  harness.tick();
  assert.equal(harness.calls.length, 1);
  const perNode = new Harness(cib(device("power", { pcmk_delay_base: "n1:5s;n3:1s" })));
  perNode.fence();
  assert.equal(perNode.fencer.deadlineMs(), 2000);
});

const RACE = { raceDelays: () => ({ lowerMs: 1_000, higherMs: 6_000 }) };

test("of two nodes that can both go on alone, the one with the higher id waits longer, if no delay is configured", () => {
  const delayMs = (self: number, target: string, settings = {}, more = {}) => {
    const harness = new Harness(cib(device("power", settings) + device("spare")), 0.5, { self, ...RACE });
    harness.members(self);
    harness.give({ type: "fence", target, action: "off", timeoutMs: 60_000, delayMs: 0, why: "it is lost", ...more });
    const beganMs = harness.nowMs;
    while (!harness.calls.some(({ call }) => call.verb === "setPower")) harness.tick();
    return harness.nowMs - beganMs;
  };
  assert.equal(delayMs(1, "n2"), 1_000);
  assert.equal(delayMs(2, "n1"), 6_000);
  assert.equal(delayMs(2, "n1", {}, { byHand: true }), 0);
  assert.equal(delayMs(2, "n1", {}, { action: "on" }), 0);
  assert.equal(delayMs(2, "n1", { pcmk_delay_base: "n2:3s" }), 0);
  assert.equal(delayMs(2, "n1", {}, { isDecided: true }), 0);
  assert.equal(delayMs(1, "n2", {}, { isDecided: true, delayMs: 15_000 }), 15_000);
});

test("the later of two nodes reads the power while it waits, and only an off ends its delay", () => {
  const afterReading = (power: "on" | "off" | "unknown") => {
    const harness = new Harness(cib(device("power")), 0.5, { self: 2, ...RACE });
    harness.members(2);
    harness.fence("off", { target: "n1" });
    harness.power(power);
    assert.deepEqual(harness.outcomes, []);
    return harness.log;
  };
  assert.deepEqual(afterReading("off"), ["n2 power power n1", "n2 power setPower off n1"]);
  assert.deepEqual(afterReading("on"), ["n2 power power n1"]);
  assert.deepEqual(afterReading("unknown"), ["n2 power power n1"]);
});

test("a node that returns before any switching is left alone; the device configured at that time is used", () => {
  const harness = new Harness(cib(device("power")), 0.5, RACE);
  harness.fence();
  assert.equal(harness.calls.length, 0);
  const members = [1, 2, 3].map((id) => ({ id, incarnation: 1 }));
  const effects = harness.fencer.step({ type: "members", members }, 1_500);
  assert.ok(effects.some((effect) => effect.type === "fence-dropped" && effect.target === "n3"));
  assert.equal(harness.fencer.deadlineMs(), undefined);
  harness.members(1, 2);
  harness.fence();
  harness.give({ type: "cib", cib: parseXml(cib(device("other"))) });
  harness.tick();
  assert.deepEqual(harness.log, ["n1 other setPower off n3"]);
});

test("a node that is being switched on does not keep another one from being switched off, nor does it count as off", () => {
  const harness = new Harness(cib(device("power", {}, "fence_apc")));
  harness.fence("reboot");
  harness.done();
  harness.power("off");
  assert.equal(harness.log.at(-1), "n1 power setPower on n3");
  harness.fence("off", { target: "n2" });
  assert.equal(harness.log.at(-1), "n1 power setPower off n2");
  assert.equal(harness.aborted.length, 1);
  harness.done();
  harness.power("off");
  assert.equal(harness.log.at(-1), "n1 power setPower on n3", "then it goes on");
  const joined = new Harness(cib(device("power")));
  joined.fence("on");
  joined.fence("off");
  joined.done();
  joined.power("on");
  assert.equal(joined.log.at(-1), "n1 power setPower off n3");
  joined.done();
  joined.power("off");
  assert.deepEqual(
    joined.outcomes.map(({ ok, record }) => [ok, record.action]),
    [[true, "off"]],
  );
});

test("the target never switches itself; a banned node delegates the call; if the delegate is lost the attempt fails", () => {
  const ban = `<constraints><rsc_location id="l" rsc="power" node="n1" score="-INFINITY"/></constraints>`;
  const harness = new Harness(cib(device("power"), ban));
  harness.fence();
  assert.deepEqual(harness.log, ["n2 power setPower off n3"]);
  harness.members(1);
  for (let i = 0; i < 10 && harness.outcomes.length === 0; i++) harness.tick();
  assert.equal(harness.outcomes[0]?.ok, false);
  assert.match(harness.outcomes[0]?.record.text ?? "", /no online node may use power/);
  const self = new Harness(cib(device("power")));
  self.fence("off", { target: "n1" });
  assert.deepEqual(self.log, ["n2 power setPower off n1"]);
});

test("the next attempt does not wait for a delegate that has restarted", () => {
  const ban = `<constraints><rsc_location id="l" rsc="power" node="n1" score="-INFINITY"/></constraints>`;
  const harness = new Harness(cib(device("power"), ban));
  harness.fence();
  const first = harness.calls.at(-1);
  harness.give({
    type: "members",
    members: [
      { id: 1, incarnation: 1 },
      { id: 2, incarnation: 2 },
    ],
  });
  harness.tick();
  assert.ok(harness.nowMs < 2_000, `the next try is made after ${harness.nowMs} ms`);
  assert.deepEqual(harness.log, ["n2 power setPower off n3", "n2 power setPower off n3"]);
  assert.notEqual(harness.calls.at(-1)?.call.id, first?.call.id);
});

test("the coordinator never believes an off of itself, since it would not be running", () => {
  const harness = new Harness(cib(device("power")));
  harness.fence("off", { target: "n1" });
  harness.done();
  harness.power("off");
  assert.equal(harness.outcomes[0]?.ok, false);
  assert.match(harness.outcomes[0]?.record.text ?? "", /power reported n1 as off, but n1 was still sending heartbeats/);
});

test("off also covers an incarnation that joined while the device was slow, if it is silent; otherwise it started afterwards", () => {
  for (const { heard, fencedIncarnation } of [
    { heard: false, fencedIncarnation: 2 },
    { heard: true, fencedIncarnation: 1 },
  ]) {
    const harness = new Harness(cib(device("power")));
    harness.members(1, 2, 3);
    harness.fence();
    const members = [1, 2, 3].map((id) => ({ id, incarnation: id === 3 ? 2 : 1 }));
    harness.give({ type: "members", members });
    harness.done();
    harness.power("off");
    assert.equal(harness.outcomes.length, 0, "it may still be heard");
    harness.give({ type: "watched", node: 3, incarnation: 2, heard });
    assert.equal(harness.outcomes[0]?.ok, true);
    assert.equal(harness.outcomes[0]?.life, fencedIncarnation);
  }
});

test("an answer counts only from the node that was asked", () => {
  const harness = new Harness(cib(device("power")));
  harness.fence();
  harness.done();
  const id = harness.calls.at(-1)?.call.id ?? 0;
  harness.give({
    type: "plugin-outcome",
    kind: "fence-device",
    by: 2,
    id,
    outcome: { outcome: "power", power: "off" },
  });
  assert.equal(harness.outcomes.length, 0);
  harness.power("off");
  assert.equal(harness.outcomes[0]?.ok, true);
});

test("without a device the fence fails with a message", () => {
  const harness = new Harness(cib(""));
  harness.fence();
  assert.equal(harness.outcomes[0]?.ok, false);
  assert.match(harness.outcomes[0]?.record.text ?? "", /no fence device is configured for n3/);
});

test("a fence whose device is stopped fails with the command that starts it", () => {
  const meta = '<meta_attributes id="m"><nvpair id="r" name="target-role" value="Stopped"/></meta_attributes>';
  const harness = new Harness(cib(`<primitive id="bmc" class="stonith" type="systole:dummy">${meta}</primitive>`));
  harness.fence();
  assert.match(harness.outcomes[0]?.record.text ?? "", /systole resource start bmc/);
});

test("the action on succeeds when the power reads on", () => {
  const harness = new Harness(cib(device("power")));
  harness.fence("on");
  harness.done();
  harness.power("on");
  assert.deepEqual(harness.log, ["n1 power setPower on n3", "n1 power power n3"]);
  assert.equal(harness.outcomes[0]?.ok, true);
});

test("fences of another coordinator are recorded once, in chronological order", () => {
  const harness = new Harness(cib(device("a")));
  const record = (target: string, epochMs: number) => ({
    target,
    action: "off" as const,
    state: "done" as const,
    epochMs,
  });
  harness.give({ type: "fence-records", records: [record("n3", 20), record("n2", 10)] });
  harness.give({ type: "fence-records", records: [record("n3", 20)] });
  assert.deepEqual(
    harness.fencer.history.map(({ target }) => target),
    ["n2", "n3"],
  );
});

test("the history is bounded", () => {
  const harness = new Harness(cib(""));
  for (let i = 0; i < MESSAGE_LIMITS.fenceRecords + 10; i++) harness.fence();
  assert.equal(harness.fencer.history.length, MESSAGE_LIMITS.fenceRecords);
});
