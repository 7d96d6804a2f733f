import assert from "node:assert/strict";
import { test } from "node:test";
import { readinessOf } from "../../../runtime/client/diagnostics/fencing-readiness.ts";
import type { DeviceStatus, FencingStatus } from "../../../runtime/client/fencing.ts";
import { NO_QUORUM, nodes, QUORATE } from "../model/status/statuses.ts";

type Power = "on" | "off" | "unknown" | undefined;

/** The readings of n2 and n3; `undefined` is a failure. */
function device(...powers: Power[]): DeviceStatus {
  const readings = powers.map((power, index) => ({
    from: `n${index + 2}`,
    tookMs: index + 1,
    ...(power === undefined ? { problem: "timed out" } : { power }),
  }));
  return { id: "pdu", type: "systole:pdu", readings };
}

function rate(devices: DeviceStatus[], board: Partial<FencingStatus> = {}, unfenceable?: string) {
  const all = { nodes: [{ name: "n1", devices }], readers: ["n1", "n2", "n3"], silent: [], ...board };
  return readinessOf(all, {
    nodes: nodes(unfenceable === undefined ? {} : { n1: { unfenceable } }),
    quorum: QUORATE,
  })[0];
}

test("a node is ready only if every other member reads a plausible power state", () => {
  assert.equal(rate([device("on", "on")])?.verdict, "ready");
  assert.equal(rate([device("off", "off")], { readers: ["n2", "n3"] })?.verdict, "ready");
  assert.equal(rate([device("on", undefined)])?.verdict, "at risk");
  assert.equal(rate([device("unknown", undefined)])?.verdict, "not ready");
  assert.equal(rate([device("off", "off")])?.verdict, "not ready", "it has just responded");
  assert.equal(rate([{ ...device("on", "on"), machine: "other" }])?.verdict, "not ready");
  assert.equal(rate([])?.verdict, "not ready");
});

test("a member that does not respond makes the verdict unknown", () => {
  assert.equal(rate([device("on")], { readers: ["n1", "n2"], silent: ["n3"] })?.verdict, "unknown");
  assert.equal(rate([], { readers: ["n1"], silent: ["n2", "n3"] })?.verdict, "unknown");
});

test("equal readings are grouped, and a gap in the configuration is named", () => {
  const group = { result: "on", isWrong: false, from: ["n2", "n3"], slowestMs: 2 };
  assert.deepEqual(rate([device("on", "on")])?.devices[0]?.readings, [group]);
  assert.deepEqual(rate([], {}, "Its device is stopped.")?.notes, ["Its device is stopped."]);
});

test("without quorum no node is ready, although its device answers", () => {
  const board = { nodes: [{ name: "n1", devices: [device("on")] }], readers: ["n2"], silent: [] };
  const verdicts = [QUORATE, NO_QUORUM].map((quorum) => readinessOf(board, { nodes: nodes({}), quorum })[0]?.verdict);
  assert.deepEqual(verdicts, ["ready", "not ready"]);
});
