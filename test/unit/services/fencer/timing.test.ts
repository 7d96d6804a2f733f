// Tests fence timing: when "off" counts, device timeouts, and the "on" of a reboot.
//
// In the `Rig` (rig.ts), devices answer by themselves. "5000 pdu on" is a command at 5,000 ms, and "2000 done" a fence
// that was confirmed at 2,000 ms.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { DeviceOutcome } from "../../../../runtime/services/calls.ts";
import { OVERDUE_PAUSE_MS } from "../../../../runtime/services/fencer/power-ons.ts";
import type { FenceRecord } from "../../../../runtime/services/fencer/types.ts";
import { banned, device, level, OUTLET, Rig, TIMEOUT_MS } from "./rig.ts";

const REFUSED: DeviceOutcome = { outcome: "error", reason: "409" };
const LATER_MS = 10 * TIMEOUT_MS;
const CONFIRMED: FenceRecord = { target: "n3", action: "off", state: "done", epochMs: 3_000 };

/** A rig with the device `pdu`, which settles for 2 s and must stay off for 5 s. */
function outlet(settings: Readonly<Record<string, string>> = {}, more = "", self = 1): Rig {
  const rig = new Rig(device("pdu", settings), more, self);
  rig.timings.set("pdu", OUTLET);
  return rig;
}

function rebooted(rig: Rig, untilMs = LATER_MS): Rig {
  rig.fence("reboot");
  rig.runTo(untilMs);
  return rig;
}

test("an outlet counts as off after its settle time, and comes on after its minimum off time", () => {
  const rig = rebooted(outlet());
  assert.deepEqual(rig.outcomes, ["2000 done"]);
  assert.deepEqual(rig.switches, ["0 pdu off", "5000 pdu on"]);
  assert.deepEqual(rig.fencer.underWay(rig.nowMs), []);
});

test("a device that declares no times waits for nothing", () => {
  const rig = rebooted(new Rig(device("bmc")));
  assert.deepEqual([rig.outcomes, rig.switches], [["0 done"], ["0 bmc off", "0 bmc on"]]);
});

test("the resource overrides both times, and a value that is no duration overrides nothing", () => {
  for (const [settle, minOff, doneMs, onMs] of [
    ["7s", "20s", 7_000, 20_000],
    ["0", "0s", 0, 0],
    ["9s", "1s", 9_000, 9_000],
    ["soon", "-1s", 2_000, 5_000],
  ] as const) {
    const rig = rebooted(outlet({ pcmk_settle_time: settle, pcmk_min_off_time: minOff }));
    assert.deepEqual([rig.outcomes, rig.switches], [[`${doneMs} done`], ["0 pdu off", `${onMs} pdu on`]]);
  }
});

test("with two supplies both times count from the last one that went off", () => {
  const rig = new Rig(device("a") + device("b"), level("a,b"));
  rig.timings.set("a", OUTLET).set("b", { settleMs: 1_000, minOffMs: 1_000 });
  rig.callMs = ({ device: { id }, want }) => (id === "b" && want === "off" ? 10_000 : 0);
  rebooted(rig);
  assert.deepEqual(rig.outcomes, ["12000 done"]);
  assert.deepEqual(rig.switches, ["0 a off", "0 b off", "15000 a on", "15000 b on"]);
});

test("power that comes back within the settle time is no fence", () => {
  const rig = rebooted(outlet(), 1_000);
  rig.members([1]);
  rig.power.set("pdu", "on");
  rig.runTo(LATER_MS);
  assert.deepEqual([rig.outcomes, rig.switches], [["2000 failed"], ["0 pdu off"]]);
});

test("an off that needs nearly the whole timeout succeeds", () => {
  const rig = new Rig(device("slow", {}, "fence_slow"));
  rig.callMs = ({ want }) => (want === "off" ? TIMEOUT_MS - 500 : 1_000);
  rig.fence("off");
  rig.runTo(LATER_MS);
  assert.deepEqual([rig.outcomes, rig.switches], [["60500 done"], ["0 slow off"]]);
});

test("a command that was accepted and not carried out is repeated within the timeout", () => {
  const rig = new Rig(device("pdu"));
  rig.instead = ({ want }) => (want === "off" && rig.nowMs === 0 ? { outcome: "done" } : undefined);
  rig.fence("off");
  rig.runTo(TIMEOUT_MS);
  assert.equal(rig.switches.length, 2);
  assert.equal(rig.effects("fence-outcome")[0]?.ok, true);
});

test("an off that did not run to its end is not confirmed by a device that reads off", () => {
  for (const [type, end] of [
    ["systole:dummy", "hang"],
    ["systole:dummy", { outcome: "timeout", reason: "aborted" }],
    ["fence_disk", { outcome: "error", reason: "killed" }],
  ] as const) {
    const rig = new Rig(device("disk", {}, type));
    rig.power.set("disk", "off");
    rig.instead = ({ want }) => (want === "off" ? end : undefined);
    rebooted(rig);
    assert.deepEqual(
      rig.effects("fence-outcome").map(({ ok }) => ok),
      [false],
    );
  }
});

test("fence_sbd is not called, on whichever node it would run", () => {
  const rig = rebooted(new Rig(device("sbd", {}, "fence_sbd"), banned("sbd")));
  assert.deepEqual([rig.outcomes, rig.switches], [["0 failed"], []]);
});

test("on is retried until it works; a device that cannot switch on is called once", () => {
  const tries = (refusal: (nowMs: number) => DeviceOutcome | undefined, settings = {}) => {
    const rig = new Rig(device("bmc", settings));
    rig.instead = ({ want }) => (want === "on" ? refusal(rig.nowMs) : undefined);
    rebooted(rig);
    assert.deepEqual([rig.outcomes, rig.fencer.underWay(rig.nowMs)], [["0 done"], []]);
    return { power: rig.power.get("bmc"), timesMs: rig.switches.slice(1).map((line) => Number.parseInt(line, 10)) };
  };
  assert.equal(tries((nowMs) => (nowMs < 50_000 ? REFUSED : undefined)).power, "on");
  assert.equal(tries((nowMs) => (nowMs < 5 * TIMEOUT_MS ? REFUSED : undefined)).power, "on");
  assert.equal(tries(() => REFUSED).timesMs.filter((ms) => ms > TIMEOUT_MS).length, 9, "once a minute");
  assert.equal(tries(() => REFUSED, { pcmk_on_retries: "3" }).timesMs.length, 3);
  assert.equal(tries(() => ({ ...REFUSED, isPermanent: true })).timesMs.length, 1);
});

test("an overdue on waits for quorum, and ends with a confirmation, the node's return or another coordinator", () => {
  const isSwitchedOn = (meanwhile: (rig: Rig) => void) => {
    const rig = new Rig(device("bmc"));
    rig.instead = ({ want }) => (want === "on" && rig.nowMs < 3 * TIMEOUT_MS ? REFUSED : undefined);
    meanwhile(rebooted(rig, 2.5 * TIMEOUT_MS));
    rig.runTo(LATER_MS);
    assert.equal(rig.effects("fence-outcome").length, 1);
    return rig.power.get("bmc") === "on";
  };
  const view = (rig: Rig, members: number[], coordinator: number, primary = true) => {
    rig.members(members);
    rig.give({ type: "established", coordinator, primary });
  };
  const regainQuorum = (rig: Rig) => {
    view(rig, [1], 1, false);
    rig.runTo(5 * TIMEOUT_MS);
    assert.equal(rig.power.get("bmc"), "off");
    view(rig, [1, 2], 1);
  };

  assert.deepEqual(
    [
      regainQuorum,
      (rig: Rig) => rig.give({ type: "fence-confirmed", record: CONFIRMED }),
      (rig: Rig) => view(rig, [1, 2, 3], 1),
      (rig: Rig) => view(rig, [1, 2], 2),
    ].map(isSwitchedOn),
    [true, false, false, false],
  );
});

test("one of two nodes remembers a reboot until the on, which its next process sends without quorum", () => {
  const nodes = [1, 3].map((id) => ({ id, name: `n${id}` }));
  const alone = (isPeerRebooting: boolean) => {
    const rig = new Rig(device("pdu"), "", 1, { nodes, isPeerRebooting });
    rig.timings.set("pdu", OUTLET);
    rig.members([1]);
    rig.give({ type: "established", coordinator: 1, primary: false });
    return rig;
  };
  const memoryOf = (rig: Rig) => rig.effects("peer-reboot").map(({ atMs, isUnfinished }) => `${atMs} ${isUnfinished}`);
  assert.deepEqual(memoryOf(rebooted(alone(false))), ["0 true", "5000 false"]);

  const [keptOff, restarted] = [alone(false), alone(true)];
  keptOff.fence("off");
  for (const rig of [keptOff, restarted]) rig.runTo(LATER_MS);
  assert.deepEqual(memoryOf(keptOff), []);
  assert.deepEqual(restarted.switches, [`${OVERDUE_PAUSE_MS} pdu on`]);
  assert.deepEqual(memoryOf(restarted), [`${OVERDUE_PAUSE_MS} false`]);
});

test("a supply that does not come on does not keep the other one off", () => {
  const rig = new Rig(device("a") + device("b"), level("a,b"));
  rig.instead = ({ device: { id }, want }) => (id === "a" && want === "on" ? "hang" : undefined);
  assert.equal(rebooted(rig, 1).power.get("b"), "on");
});

test("no on follows action=off, pcmk_reboot_action=off, or an agent whose on would lift the fence", () => {
  const isSwitchedOn = (type: string, settings = {}) =>
    rebooted(new Rig(device("d", settings, type))).power.get("d") === "on";
  assert.equal(isSwitchedOn("fence_apc"), true);
  assert.equal(isSwitchedOn("fence_apc", { action: "reboot" }), true);
  assert.equal(isSwitchedOn("fence_apc", { action: "off" }), false);
  assert.equal(isSwitchedOn("fence_apc", { action: "off", pcmk_reboot_action: "reboot" }), true);
  assert.equal(isSwitchedOn("systole:pdu", { pcmk_reboot_action: "off" }), false);
  assert.equal(isSwitchedOn("fence_aws_vpc_net"), false);
});

test("a newer fence, a confirmation, or the fence of another coordinator cancels the on", () => {
  for (const cancel of [
    (rig: Rig) => rig.fence("off"),
    (rig: Rig) => rig.give({ type: "fence-confirmed", record: CONFIRMED }),
    (rig: Rig) => rig.give({ type: "fence-records", records: [CONFIRMED] }),
  ]) {
    const rig = rebooted(outlet(), 3_000);
    cancel(rig);
    rig.runTo(LATER_MS);
    assert.ok(!rig.switches.some((line) => line.endsWith("on")), rig.switches.join());
  }
});

test("a confirmation ends a reboot that is still switching off, and is recorded in the history", () => {
  const rig = rebooted(outlet(), 1_000);
  rig.give({ type: "fence-confirmed", record: CONFIRMED });
  rig.runTo(LATER_MS);
  assert.deepEqual([rig.switches, rig.fencer.history], [["0 pdu off"], [CONFIRMED]]);
});

test("a newer fence waits for an on that was sent, which is not repeated", () => {
  const slow = outlet();
  slow.callMs = ({ want }) => (want === "on" ? 8_000 : 0);
  rebooted(slow, 6_000).fence("off");
  slow.runTo(LATER_MS);
  assert.deepEqual(slow.switches, ["0 pdu off", "5000 pdu on", "13000 pdu off"]);
  assert.deepEqual([slow.outcomes.at(-1), slow.power.get("pdu")], ["15000 done", "off"]);

  const hanging = outlet({ pcmk_on_timeout: "20s" });
  hanging.instead = ({ want }) => (want === "on" ? "hang" : undefined);
  hanging.fence("on");
  hanging.fence("off");
  hanging.runTo(LATER_MS);
  assert.deepEqual([hanging.switches, hanging.outcomes], [["0 pdu on", "20000 pdu off"], ["22000 done"]]);

  const refusing = outlet();
  refusing.instead = ({ want }) => (want === "on" ? REFUSED : undefined);
  rebooted(refusing, 5_100).fence("off");
  refusing.runTo(LATER_MS);
  assert.deepEqual(refusing.switches, ["0 pdu off", "5000 pdu on", "5100 pdu off"]);
});

test("an on that is in flight is aborted by a confirmation, also on another node", () => {
  for (const more of ["", banned("pdu")]) {
    const rig = outlet({}, more);
    rig.instead = ({ want }) => (want === "on" ? "hang" : undefined);
    rebooted(rig, 6_000).give({ type: "fence-confirmed", record: CONFIRMED });
    const on = rig.effects("plugin-call").find(({ call }) => call.want === "on");
    const aborts = more === "" ? rig.effects("plugin-abort") : rig.sent.filter((one) => one.type === "device-abort");
    assert.deepEqual(
      aborts.map(({ id }) => id),
      [on?.call.id],
    );
  }
});

/** The fencer of n2, which has received all that the coordinator n1 has sent so far, and has then lost n1. */
function successorOf(coordinator: Rig): Rig {
  const rig = outlet({}, "", 2);
  rig.power.set("pdu", "off");
  for (const { atMs, message } of coordinator.effects("send")) {
    rig.runTo(atMs);
    if (message.type === "fence-records") rig.give(message);
    if (message.type === "fences-under-way") rig.give({ ...message, from: 1 });
  }
  rig.runTo(coordinator.nowMs);
  // A report can overtake the view that it belongs to.
  rig.give({ type: "established", coordinator: 1, primary: true });
  rig.members([2]);
  return rig;
}

test("the next coordinator finishes a reboot, unless it lacks quorum, or nothing is left to do", () => {
  const switches = (lostMs: number, establishedMs: number, primary = true) => {
    const rig = successorOf(rebooted(outlet(), lostMs));
    rig.runTo(establishedMs);
    rig.give({ type: "established", coordinator: 2, primary });
    rig.runTo(LATER_MS);
    return rig.switches;
  };
  assert.deepEqual(switches(3_000, 4_000), ["5000 pdu on"]);
  assert.deepEqual(switches(3_000, 9_000), ["9000 pdu on"]);
  assert.deepEqual(switches(3_000, 4_000, false), []);
  assert.deepEqual(switches(3_000, 2 * TIMEOUT_MS), [`${2 * TIMEOUT_MS + OVERDUE_PAUSE_MS} pdu on`]);
  assert.deepEqual(switches(6_000, 7_000), []);
});

test("a confirmation without quorum cancels the on that would be taken over when quorum returns", () => {
  const rig = successorOf(rebooted(outlet(), 2_500));
  rig.give({ type: "established", coordinator: 2, primary: false });
  rig.give({ type: "fence-confirmed", record: CONFIRMED });
  rig.give({ type: "established", coordinator: 2, primary: true });
  rig.runTo(LATER_MS);
  assert.deepEqual(rig.switches, []);
});

test("a confirmation that only another member knows of cancels the on that the next coordinator takes over", () => {
  const member = outlet();
  member.give({ type: "fence-confirmed", record: { ...CONFIRMED, cause: { code: "confirmed", text: "by hand" } } });
  const before = member.sent.length;
  member.give({ type: "established", coordinator: 2, primary: true });

  const rig = successorOf(rebooted(outlet(), 2_500));
  rig.runTo(9_000);
  rig.members([1, 2]);
  rig.give({ type: "established", coordinator: 2, primary: true });
  rig.runTo(9_100);
  for (const message of member.sent.slice(before)) if (message.type === "fence-records") rig.give(message);
  rig.runTo(LATER_MS);
  assert.deepEqual(rig.switches, []);
});

test("a reboot that leaves the node off is recorded as off", () => {
  const actions = [{}, { pcmk_reboot_action: "off" }].map(
    (settings) => rebooted(outlet(settings)).fencer.history[0]?.action,
  );
  assert.deepEqual(actions, ["reboot", "off"]);
});

test("every member keeps its monitors off a device for as long as a fence uses it", () => {
  const coordinator = outlet({ pcmk_host_map: "n3:7" });
  coordinator.callMs = () => 100;
  rebooted(coordinator, 150);
  const inUse = (rig: Rig) =>
    rig
      .effects("devices-in-use")
      .at(-1)
      ?.uses.map(({ device: { id } }) => id);
  assert.equal(coordinator.effects("devices-in-use").at(-1)?.uses[0]?.target, "7");
  const member = successorOf(coordinator);
  assert.deepEqual(inUse(member), ["pdu"]);
  member.give({ type: "established", coordinator: 2, primary: true });
  assert.deepEqual(inUse(member), []);
  coordinator.runTo(LATER_MS);
  assert.deepEqual([inUse(coordinator), inUse(successorOf(coordinator))], [[], []]);
});
