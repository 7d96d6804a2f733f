// Tests when recurring monitors start: coalescing, its limits, and rechecks. `Clock` runs an executor in virtual time,
// and records the time of each call.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { AgentCall } from "../../../../runtime/services/calls.ts";
import { FEW_BUSY } from "../../../../runtime/services/executor/busy.ts";
import { Executor, type ExecutorEffect } from "../../../../runtime/services/executor/executor.ts";
import {
  MAX_COALESCED,
  MAX_PER_STEP,
  MAX_SLACK_MS,
  SLACK_SHARE,
} from "../../../../runtime/services/executor/timetable.ts";
import type { Operation } from "../../../../runtime/services/operation.ts";

const INTERVAL_MS = 10_000;
const SLACK_MS = Math.min(INTERVAL_MS * SLACK_SHARE, MAX_SLACK_MS);

function monitor(id: string, startDelayMs: number, provider = "systole", intervalMs = INTERVAL_MS): Operation {
  return {
    transitionKey: `1:1:0:${id}`,
    operationKey: `${id}_monitor_${intervalMs}`,
    resource: { id, class: "ocf", provider, type: "dummy" },
    action: "monitor",
    intervalMs,
    timeoutMs: 5_000,
    startDelayMs,
    parameters: {},
    meta: {},
  };
}

/** An executor whose agents answer at once; it is woken at its deadlines, as a driver does. */
class Clock {
  nowMs = 0;
  /** When each call was made. */
  readonly calls: { readonly atMs: number; readonly id: string }[] = [];
  readonly executor: Executor;

  constructor(gatherMonitors: boolean) {
    let id = 0;
    const nextCallId = (): number => {
      id += 1;
      return id;
    };
    const config = { self: 1, name: "n1", incarnation: 7, digest: () => "digest", nextCallId, gatherMonitors };
    this.executor = new Executor(config);
  }

  add(operation: Operation): void {
    this.#perform(this.executor.step({ type: "operation", operation }, this.nowMs));
  }

  recheck(resource: string, afterMs: number, isEvent: boolean): void {
    this.#perform(this.executor.step({ type: "recheck", resource, afterMs, isEvent }, this.nowMs));
  }

  #perform(effects: readonly ExecutorEffect[]): void {
    const made: AgentCall[] = [];
    for (const effect of effects) {
      if (effect.type === "plugin-call" && effect.kind === "resource-agent") made.push(effect.call);
    }
    for (const call of made) this.calls.push({ atMs: this.nowMs, id: call.resource.id });
    for (const { id } of made) {
      const outcome = { outcome: "state", state: "running" } as const;
      const ended = { type: "plugin-outcome", kind: "resource-agent", id, outcome } as const;
      this.#perform(this.executor.step(ended, this.nowMs));
    }
  }

  runTo(endMs: number): void {
    for (;;) {
      const deadlineMs = this.executor.deadlineMs();
      if (deadlineMs === undefined || deadlineMs > endMs) break;
      assert(deadlineMs >= this.nowMs, "the deadline is in the future");
      this.nowMs = deadlineMs;
      this.#perform(this.executor.step({ type: "tick" }, this.nowMs));
    }
    this.nowMs = endMs;
  }

  /** The number of distinct times at which calls started, from `fromMs` on. */
  wakeUps(fromMs: number): number {
    return new Set(this.calls.filter(({ atMs }) => atMs >= fromMs).map(({ atMs }) => atMs)).size;
  }

  /** Pauses between the runs of a resource. */
  pauses(id: string): number[] {
    const times = this.calls.filter((call) => call.id === id).map(({ atMs }) => atMs);
    return times.slice(1).map((atMs, index) => atMs - (times[index] ?? 0));
  }
}

/** Adds monitors whose first runs are spread evenly over one interval. */
function spread(clock: Clock, count: number): void {
  for (let at = 0; at < count; at += 1) clock.add(monitor(`r${at}`, (at * INTERVAL_MS) / count));
}

test("monitors that are due at nearly the same time start together, and none too late or too early", () => {
  const clock = new Clock(true);
  spread(clock, 100);
  clock.runTo(120_000);
  assert(clock.wakeUps(110_000) <= 11, `a tenth of the wake-ups, not ${clock.wakeUps(110_000)}`);
  assert.deepEqual(new Set(clock.pauses("r7").slice(-5)), new Set([INTERVAL_MS]), "once together, none waits");
  for (let at = 0; at < 100; at += 1) {
    const pauses = clock.pauses(`r${at}`);
    assert(pauses.length >= 9);
    for (const pauseMs of pauses) {
      assert(pauseMs <= INTERVAL_MS + SLACK_MS, `r${at} waited ${pauseMs} ms`);
      assert(pauseMs >= INTERVAL_MS - SLACK_MS, `r${at} came after ${pauseMs} ms`);
    }
  }
});

test("with gathering disabled, each monitor starts when it is due", () => {
  const clock = new Clock(false);
  spread(clock, 100);
  clock.runTo(120_000);
  assert.equal(clock.wakeUps(110_000), 101);
  assert.deepEqual(new Set(clock.pauses("r7")), new Set([INTERVAL_MS]));
});

test("at most MAX_COALESCED monitors start together", () => {
  const clock = new Clock(true);
  spread(clock, 1_000);
  clock.runTo(60_000);
  const together = new Map<number, number>();
  for (const { atMs } of clock.calls) together.set(atMs, (together.get(atMs) ?? 0) + 1);
  assert.equal(Math.max(...together.values()), MAX_COALESCED);
  assert(clock.wakeUps(50_000) < 100);
});

test("the first run of a monitor and a script's monitor are not delayed", () => {
  const clock = new Clock(true);
  clock.add(monitor("first", 3_000));
  clock.runTo(3_000);
  assert.deepEqual(clock.calls, [{ atMs: 3_000, id: "first" }]);
  clock.add(monitor("script", 0, "heartbeat"));
  clock.runTo(43_000);
  assert.deepEqual(new Set(clock.pauses("script")), new Set([INTERVAL_MS]));
});

test("a short interval has a small slack", () => {
  const clock = new Clock(true);
  clock.add(monitor("short", 0, "systole", 1_000));
  clock.runTo(20_000);
  for (const pauseMs of clock.pauses("short")) assert(Math.abs(pauseMs - 1_000) <= 50, `${pauseMs} ms`);
});

const callsIn = (effects: readonly ExecutorEffect[]): number[] =>
  effects.flatMap((effect) => (effect.type === "plugin-call" ? [effect.call.id] : []));

test("after a long pause, the monitors that are due start in batches", () => {
  const clock = new Clock(true);
  spread(clock, 2.5 * MAX_PER_STEP);
  const { executor } = clock;
  const counts = [60_000, 60_000, 60_001].map((atMs) => callsIn(executor.step({ type: "tick" }, atMs)).length);
  assert.deepEqual(counts, [MAX_PER_STEP, 0, MAX_PER_STEP]);
  assert.equal(executor.deadlineMs(), 60_002);
  assert.equal(callsIn(executor.step({ type: "tick" }, 60_002)).length, MAX_PER_STEP / 2);
});

test("among many operations, the next of a resource begins at once, and each that hangs ends at its own time", () => {
  const { executor } = new Clock(true);
  const probe = (id: string, atMs: number): number[] => {
    const operation = { ...monitor(id, 0, "systole", 0), transitionKey: `${atMs}:1:0:${id}` };
    return callsIn(executor.step({ type: "operation", operation }, atMs));
  };
  const times = Array.from({ length: 3 * FEW_BUSY }, (_, at) => at);
  const [id = 0] = times.flatMap((atMs) => probe(`r${atMs}`, atMs));
  assert.deepEqual(probe("r0", 200), []);
  const outcome = { outcome: "state", state: "running" } as const;
  assert.equal(callsIn(executor.step({ type: "plugin-outcome", kind: "resource-agent", id, outcome }, 300)).length, 1);
  const aborted: number[] = [];
  for (let atMs = executor.deadlineMs(); atMs !== undefined; atMs = executor.deadlineMs()) {
    for (const { type } of executor.step({ type: "tick" }, atMs))
      if (type === "plugin-abort") aborted.push(atMs - 5_000);
    assert.notEqual(executor.deadlineMs(), atMs);
  }
  assert.deepEqual(aborted, [...times.slice(1), 300]);
  assert.equal(executor.expectsManyResults, false);
});

test("an event brings one monitor forward without the pause of an agent's request", () => {
  const clock = new Clock(true);
  clock.add(monitor("web", 0));
  clock.runTo(1_000);
  clock.recheck("web", 0, true);
  clock.runTo(2_000);
  clock.recheck("web", 0, false);
  clock.runTo(3_000);
  clock.recheck("web", 4_000, true);
  clock.runTo(20_000);

  assert.deepEqual(
    clock.calls.map(({ atMs }) => atMs),
    [0, 1_000, 2_100, 7_000, 17_000],
  );
});
