// The age of the checks behind a verdict: how it is counted, and that it alone causes no work.
//
// The `Assessor` computes the verdict in rounds, and publishes it on the `ReadinessBoard`, from which the node shows
// it.

import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { Assessor, POLL_MS, QUIET_MS } from "../../../../../runtime/advice/forecast/assessment/assessor.ts";
import { ReadinessBoard } from "../../../../../runtime/advice/forecast/assessment/board.ts";
import { statusOfReport } from "../../../../../runtime/advice/status/status-of-report.ts";
import type { Readiness } from "../../../../../runtime/model/status/readiness-schema.ts";
import { realTimers } from "../../../../../runtime/os/timers.ts";
import { Broadcast } from "../../../../../runtime/web/feed/broadcast.ts";
import { snapshotOf as consoleSnapshot } from "../../../../../runtime/web/snapshot.ts";
import { settledCluster, snapshotOf } from "../fixtures.ts";

const SURVIVES: Readiness = { verdict: "survives", text: "", isCurrent: true, losses: [], faults: [] };

test("the verdict is as old as the oldest check of any member, and a renewed check needs no new plan", async (t) => {
  t.mock.timers.enable({ apis: ["setTimeout", "Date"] });
  const cluster = settledCluster({ resources: "" });
  const { machine } = cluster.nodes[0] ?? assert.fail();
  const board = new ReadinessBoard(machine, Date.now);
  // The ages of the checks of n1, n2 and n3.
  const agesMs = [5_000, 40_000, 0];
  const assess = t.mock.fn(async () => SURVIVES);
  new Assessor({
    cluster: machine,
    timers: { after: realTimers.after, nowMs: Date.now },
    isResponsible: () => true,
    isBusy: () => false,
    basis: () => board.basis,
    snapshot: async () => ({
      ...snapshotOf(cluster),
      observations: agesMs.map((ageMs, at) => ({ node: `n${at + 1}`, fencingProblems: [], clockAheadMs: 0, ageMs })),
    }),
    assess,
    publish: (publication) => board.receive(publication),
    onError: assert.ifError,
  }).outdated();
  const ageAfter = async (delayMs: number) => {
    t.mock.timers.tick(delayMs);
    await nextTurn();
    return board.readiness.ageMs;
  };

  assert.deepEqual([await ageAfter(0), await ageAfter(QUIET_MS), await ageAfter(3_000)], [undefined, 40_000, 43_000]);
  agesMs[1] = 1_000;
  assert.deepEqual([await ageAfter(POLL_MS - 3_000), assess.mock.callCount()], [5_000, 1]);
});

test("the console is sent no update for the age alone", () => {
  const { report } = snapshotOf(settledCluster({ resources: "" }));
  const sent: string[] = [];
  const broadcast = new Broadcast(({ type }) => sent.push(type));
  const read = (changes: Partial<Readiness>): string[] => {
    broadcast.read("n1", consoleSnapshot(statusOfReport({ ...report, readiness: { ...SURVIVES, ...changes } })));
    return sent.splice(0);
  };

  read({ ageMs: 1_000 });
  assert.deepEqual([read({ ageMs: 3_000 }), read({ verdict: "fails" })], [[], ["patch"]]);
});
