// Health checks are collected from all nodes, and network latency is not mistaken for clock skew.

import assert from "node:assert/strict";
import { test } from "node:test";
import { collectHealthChecks, serveHealthCheck } from "../../../../runtime/node/rpc/health-check.ts";
import type { MachineResult } from "../../../../runtime/protocol/peer/health-check.ts";
import { rpcNetwork } from "./network.ts";

const FULL: MachineResult = { code: "space-low", topic: "space", text: "The disk is full.", command: "df" };

/** Two nodes with the given one-way latency. The second one's clock is ahead, and its health check takes 100 ms. */
function twoNodes(aheadMs: number, latencyMs: number) {
  let nowMs = 1_000_000;
  const { node } = rpcNetwork(2, { onDeliver: () => (nowMs += latencyMs) });
  const check = async (): Promise<readonly MachineResult[]> => {
    nowMs += 100;
    return [FULL];
  };
  const [own, ahead] = [() => nowMs, () => nowMs + aheadMs];
  serveHealthCheck(node(1), "1.0", async () => [], own);
  serveHealthCheck(node(2), "2.0", check, ahead);
  return collectHealthChecks(node(1), own);
}

test("each node reports its findings, its release and its clock offset", async () => {
  // The real offset, and the reported one. The latency of 400 ms is the margin of error, and is subtracted.
  for (const [aheadMs, clockAheadMs] of [
    [0, 0],
    [300, 0],
    [-300, 0],
    [5_000, 4_600],
    [-5_000, -4_600],
  ] as const) {
    assert.deepEqual(await twoNodes(aheadMs, 400), [
      { from: 1, answer: { version: "1.0", findings: [], clockAheadMs: 0 } },
      { from: 2, answer: { version: "2.0", findings: [FULL], clockAheadMs } },
    ]);
  }
});

test("an unresponsive node is named after a timeout", async (t) => {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const pending = collectHealthChecks(rpcNetwork(2, { dead: [2] }).node(1));
  t.mock.timers.tick(15_000);
  assert.deepEqual((await pending)[1], { from: 2 });
});
