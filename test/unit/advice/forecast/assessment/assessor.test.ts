// When the assessment is computed, for how long a node shows it, and what is announced.
//
// The `Assessor` computes the verdict once the cluster has been unchanged for QUIET_MS, and polls the members every
// POLL_MS. It publishes the verdict on the `ReadinessBoard`, from which the node shows it.

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { Assessor, POLL_MS, QUIET_MS } from "../../../../../runtime/advice/forecast/assessment/assessor.ts";
import { ReadinessBoard } from "../../../../../runtime/advice/forecast/assessment/board.ts";
import { PREFLIGHT_ATTRIBUTE } from "../../../../../runtime/model/records/preflight.ts";
import type { Readiness } from "../../../../../runtime/model/status/readiness-schema.ts";
import { realTimers } from "../../../../../runtime/os/timers.ts";
import { lose, observedSnapshot, service, setAttribute, settledCluster } from "../fixtures.ts";

const SURVIVES: Readiness = { verdict: "survives", text: "", isCurrent: true, losses: [], faults: [] };

/** The assessor and the board of n1, in virtual time. */
function started(t: TestContext) {
  t.mock.timers.enable({ apis: ["setTimeout", "Date"] });
  const cluster = settledCluster({ resources: service("web") });
  const { machine } = cluster.nodes[0] ?? assert.fail();
  const board = new ReadinessBoard(machine, Date.now);
  const state = { isBusy: false, clockAheadMs: 0, result: async () => SURVIVES };
  // One signal for each assessment that has begun.
  const signals: AbortSignal[] = [];
  const errors: unknown[] = [];
  const assessor = new Assessor({
    cluster: machine,
    timers: { after: realTimers.after, nowMs: Date.now },
    isResponsible: () => true,
    isBusy: () => state.isBusy,
    basis: () => board.basis,
    snapshot: async () => ({
      ...observedSnapshot(cluster),
      observations: [{ node: "n2", fencingProblems: [], clockAheadMs: state.clockAheadMs }],
    }),
    assess: (_, signal) => {
      signals.push(signal);
      return state.result();
    },
    publish: (publication) => board.receive(publication),
    onError: (error) => errors.push(error),
  });
  assessor.outdated();

  const changed = (): void => {
    if (board.track()) assessor.outdated();
  };
  const set = (name: string, value: string): void => {
    setAttribute(cluster, 2, name, value);
    changed();
  };
  /** Lets time pass, and resolves with the verdict that the node shows then. */
  const after = async (delayMs: number): Promise<string> => {
    t.mock.timers.tick(delayMs);
    await nextTurn();
    return board.readiness.verdict;
  };
  return { cluster, board, assessor, state, signals, errors, changed, set, after };
}

test("an idle cluster is planned once, whatever its agents measure", async (t) => {
  const { state, signals, set, after } = started(t);
  set("systole-report-db", '{"failover":{"candidates":["n3"]}}');
  assert.deepEqual([await after(QUIET_MS - 1), await after(1)], ["unknown", "survives"]);

  for (let lag = 1; lag <= 5; lag += 1) {
    set("replication-db", `{"role":"primary","lag":${lag}}`);
    set("systole-report-db", `{"figures":{"lagMs":${lag}},"failover":{"candidates":["n3"]}}`);
    state.clockAheadMs = lag;
    assert.deepEqual([await after(0), await after(POLL_MS)], ["survives", "survives"]);
  }
  assert.equal(signals.length, 1);

  state.clockAheadMs = 5_000;
  await after(POLL_MS);
  assert.equal(signals.length, 2);
});

test("a change outdates the verdict at once, and a transition defers the next", async (t) => {
  const { cluster, state, changed, set, after } = started(t);
  const changes = [
    () => set("pingd", "0"),
    () => set(PREFLIGHT_ATTRIBUTE, "{}"),
    () => set("systole-report-db", '{"failover":{"candidates":["n3"]}}'),
    () => set("systole-report-db", '{"failover":{"candidates":[]}}'),
    () => {
      lose(cluster, 3);
      changed();
    },
  ];
  for (const change of changes) {
    assert.equal(await after(QUIET_MS), "survives");
    change();
    assert.equal(await after(0), "unknown");
  }

  state.isBusy = true;
  assert.equal(await after(QUIET_MS), "unknown");
  state.isBusy = false;
  assert.equal(await after(QUIET_MS), "survives");
});

test("a change ends the work under way, and its result is not shown", async (t) => {
  const { state, signals, set, after } = started(t);
  let finish = (): void => undefined;
  state.result = () => new Promise((resolve) => (finish = () => resolve(SURVIVES)));
  await after(QUIET_MS);

  set("pingd", "0");
  finish();
  assert.deepEqual([signals[0]?.aborted, await after(0)], [true, "unknown"]);
});

test("the verdict of an assessor that has fallen silent expires", async (t) => {
  const { assessor, after } = started(t);
  await after(QUIET_MS);
  assessor.stop();
  assert.deepEqual([await after(3 * POLL_MS), await after(1)], ["survives", "unknown"]);
});

test("the faults outlast the verdict, until the next assessment", async (t) => {
  const { board, state, set, after } = started(t);
  const faults = [{ code: "preflight", text: "", command: "" }];
  state.result = async () => ({ ...SURVIVES, faults });
  await after(QUIET_MS);

  state.result = async () => SURVIVES;
  set("pingd", "0");
  assert.deepEqual([await after(0), board.readiness.faults], ["unknown", faults]);
  assert.deepEqual([await after(QUIET_MS), board.readiness.faults], ["survives", []]);
});

test("a node shows the faults of the other members before its first assessment", async (t) => {
  const { board, set, after } = started(t);
  const faults = [{ code: "preflight", text: "", command: "" }];
  assert.deepEqual([board.adopt(faults), board.adopt(faults), board.readiness.faults], [true, false, faults]);
  assert.equal(board.readiness.isFirst, true);
  assert.deepEqual([await after(QUIET_MS), board.readiness.faults], ["survives", []]);
  set("pingd", "0");
  assert.deepEqual([await after(0), board.readiness.isFirst], ["unknown", undefined]);
});

test("who reports new readings waits until the older verdict is withdrawn, and no longer", async (t) => {
  const { board, assessor, state, after } = started(t);
  await assessor.pollSoon();
  await after(QUIET_MS);

  state.clockAheadMs = 5_000;
  state.result = () => new Promise(() => undefined);
  const shown = assessor.pollSoon().then(() => board.readiness.verdict);
  await after(0);
  assert.equal(await shown, "unknown");
});

test("a failed assessment is reported once, and leaves the verdict unknown", async (t) => {
  const { state, errors, after } = started(t);
  state.result = () => Promise.reject(new Error("a bug"));
  assert.deepEqual([await after(QUIET_MS), await after(POLL_MS), errors.length], ["unknown", "unknown", 1]);
});
