// The ratings of `systole fencing` and the console, beside the prediction that they share with what-if.

import assert from "node:assert/strict";
import { test } from "node:test";
import { readinessOf } from "../../../../runtime/advice/forecast/fencing-readiness.ts";
import type { DeviceStatus, FencingStatus } from "../../../../runtime/client/fencing.ts";
import { device, lose, lossOf, type Setup, settledCluster, snapshotOf } from "./fixtures.ts";

type Power = "on" | "off" | "unknown" | undefined;

/** A device as n1 (the coordinator) and n2 have read it, in that order. `undefined` is a failed reading. */
function read(id: string, ...powers: Power[]): DeviceStatus {
  const readings = powers.map((power, index) => ({
    from: `n${index + 1}`,
    tookMs: index + 1,
    ...(power === undefined ? { problem: "timed out" } : { power }),
  }));
  return { id, type: "systole:dummy", readings };
}

/**
 * Returns a function that rates n3 from these readings of its devices. Its `prediction` is what what-if says of the
 * fence.
 */
function rater(setup: Partial<Setup> = {}) {
  const snapshot = snapshotOf(settledCluster({ resources: "", ...setup }));
  return (devices: DeviceStatus[], changes: Partial<FencingStatus> = {}) => {
    const board = { nodes: [{ name: "n3", devices }], readers: ["n1", "n2", "n3"], silent: [], ...changes };
    const rating = readinessOf(board, snapshot.report)[2] ?? assert.fail();
    return { ...rating, prediction: () => lossOf({ ...snapshot, board }, "n3").fencing.code };
  };
}

test("a node is not ready exactly if what-if predicts that its fence fails", () => {
  const rate = rater();
  for (const { device, ...expected } of [
    { device: read("power", "on", "on"), verdict: "ready", isUsable: true, prediction: "ready" },
    { device: read("power", "on", undefined), verdict: "at risk", isUsable: false, prediction: "ready" },
    { device: read("power", "on", "off"), verdict: "at risk", isUsable: false, prediction: "ready" },
    { device: read("power", "unknown", "on"), verdict: "at risk", isUsable: false, prediction: "ready" },
    {
      device: read("power", "unknown", undefined),
      verdict: "not ready",
      isUsable: false,
      prediction: "device-failing",
    },
    { device: read("power", "off", "off"), verdict: "not ready", isUsable: false, prediction: "device-failing" },
    {
      // The device controls another machine than n3.
      device: { ...read("power", "on", "on"), machine: "other" },
      verdict: "not ready",
      isUsable: false,
      prediction: "device-failing",
    },
  ] as const) {
    const { verdict, isUsable, prediction } = rate([device]);
    assert.deepEqual({ verdict, isUsable, prediction: prediction() }, expected);
  }
});

test("a level needs all its devices, and a later level makes up for it", () => {
  const level = (index: number, devices: string) =>
    `<fencing-level id="level-${index}" target="n3" index="${index}" devices="${devices}"/>`;
  const verdict = (levels: string) =>
    rater({ devices: device("a") + device("b"), sections: `<fencing-topology>${levels}</fencing-topology>` })([
      read("a", undefined, undefined),
      read("b", "on", "on"),
    ]).verdict;
  assert.equal(verdict(level(1, "a,b")), "not ready");
  assert.equal(verdict(level(1, "a") + level(2, "b")), "at risk");
});

test("a missing reading makes the verdict unknown", () => {
  const rate = rater();
  assert.equal(rate([read("power", "on")], { readers: ["n1", "n3"], silent: ["n2"] }).verdict, "unknown");
  assert.equal(rate([]).verdict, "unknown");
});

test("equal readings are grouped, and a gap in the configuration is named", () => {
  const group = { result: "on", isWrong: false, isFaulty: false, from: ["n1", "n2"], slowestMs: 2 };
  assert.deepEqual(rater()([read("power", "on", "on")]).devices[0]?.readings, [group]);

  const { verdict, notes } = rater({ devices: device("power", {}, { "target-role": "Stopped" }) })([]);
  assert.equal(verdict, "not ready");
  assert.match(notes.join(), /systole resource start power/);
});

test("an offline node may read off", () => {
  const rate = rater({ after: (cluster) => lose(cluster, 3) });
  assert.equal(rate([read("power", "off", "off")], { readers: ["n1", "n2"] }).verdict, "ready");
});

test("quorum and stonith-enabled are noted, but do not count against the devices", () => {
  const alone = rater({ after: (cluster) => lose(cluster, 2) })([read("power", "on")], { readers: ["n1", "n3"] });
  assert.deepEqual([alone.verdict, alone.isUsable, alone.prediction()], ["not ready", true, "no-quorum"]);

  const disabled = rater({ properties: { "stonith-enabled": false } })([read("power", "on", "on")]);
  assert.deepEqual([disabled.isUsable, disabled.notes.length], [true, 1]);
});
