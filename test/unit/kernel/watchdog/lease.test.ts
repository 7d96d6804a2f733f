// Tests when a node feeds its watchdog. The harness runs the lease of node 1 under virtual time, and plays the peers:
// those in `vouching` grant each request.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { View } from "../../../../runtime/kernel/membership/view.ts";
import { type LeaseEffect, WatchdogLease } from "../../../../runtime/kernel/watchdog/lease.ts";
import { leaseMs, type OtherPartition, type WatchdogTerms } from "../../../../runtime/kernel/watchdog/types.ts";

const TOTAL_MS = 15_000;
const TIMEOUT_MS = 3_000;
const LEASE_MS = leaseMs(TOTAL_MS, TIMEOUT_MS);

function viewOf(number: number, ...ids: number[]): View {
  const members = ids.map((id) => ({ id, incarnation: 1, featureLevel: 2, primaryNumber: 1, seniority: 1 }));
  return { id: { number, proposer: 1 }, members, departures: [] };
}

function votesOf(...ids: number[]): OtherPartition {
  return { votes: ids.map((id) => ({ id, votes: 1 })), all: ids.length + 1, half: "none" };
}

/** The watchdog lease of node 1, and peers that grant it as the test directs. */
class Harness {
  nowMs = 1_000;
  readonly keeper = new WatchdogLease({ id: 1, incarnation: 1 });
  view = viewOf(1, 1, 2, 3);
  vouching: readonly number[] = [2, 3];
  answersAfterMs = 0;
  lastFedMs = Number.NEGATIVE_INFINITY;
  held: boolean | undefined;
  hasLostDisk: boolean | undefined;
  #number = 0;
  readonly #waiting: { readonly atMs: number; readonly from: number; readonly effect: LeaseEffect }[] = [];

  terms(changes: Partial<WatchdogTerms> = {}): void {
    this.#number += 1;
    const terms = {
      firstNumber: 1,
      totalMs: TOTAL_MS,
      otherPartition: votesOf(2, 3),
      view: this.view.id,
      idle: false,
      usesDisk: false,
      resetRequested: false,
    };
    this.keeper.setTerms({ ...terms, number: this.#number, ...changes }, TIMEOUT_MS, this.nowMs);
    this.run(0);
  }

  /** Lets time pass, with a step every 10 ms. */
  run(forMs: number): void {
    for (const untilMs = this.nowMs + forMs; ; this.nowMs += 10) {
      this.#answer();
      for (const effect of this.keeper.step({ view: this.view, mute: false }, this.nowMs)) {
        if (effect.type === "feed") this.lastFedMs = this.nowMs;
        else if (effect.type === "watchdog") [this.held, this.hasLostDisk] = [effect.held, effect.hasLostDisk];
        else if (this.vouching.includes(effect.to))
          this.#waiting.push({ atMs: this.nowMs + this.answersAfterMs, from: effect.to, effect });
      }
      if (this.nowMs >= untilMs) return;
    }
  }

  #answer(): void {
    for (const waiting of this.#waiting.filter(({ atMs }) => atMs <= this.nowMs)) {
      this.#waiting.splice(this.#waiting.indexOf(waiting), 1);
      if (waiting.effect.type !== "tell") continue;
      const { view, incarnation: to, askedMs } = waiting.effect.datagram;
      const vouch = { type: "vouch", incarnation: 1, to, view, askedMs } as const;
      this.keeper.receive(waiting.from, vouch, { view: this.view, mute: false }, this.nowMs);
    }
  }

  /** When the device resets this machine if nothing more happens. */
  get resetAtMs(): number {
    return this.lastFedMs + TIMEOUT_MS;
  }
}

test("A node with lease grants feeds its watchdog, even if one of three falls silent", () => {
  const harness = new Harness();
  harness.terms();
  harness.run(60_000);
  assert.equal(harness.held, true);
  harness.vouching = [2];
  harness.run(60_000);
  assert.equal(harness.held, true);
  assert.ok(harness.resetAtMs > harness.nowMs);
});

test("A node without lease grants is reset within the total timeout, and not before the lease expires", () => {
  const harness = new Harness();
  harness.terms();
  harness.run(30_000);
  harness.vouching = [];
  const cutMs = harness.nowMs;
  harness.run(30_000);
  assert.equal(harness.held, false);
  assert.ok(harness.resetAtMs <= cutMs + TOTAL_MS, `reset ${harness.resetAtMs - cutMs} ms after the cut`);
  assert.ok(harness.resetAtMs >= cutMs + LEASE_MS / 2);
});

test("A grant counts from the time of the request, however late it arrives", () => {
  const harness = new Harness();
  harness.terms();
  harness.run(5_000);
  harness.answersAfterMs = LEASE_MS - 1_500;
  harness.run(5_000);
  const cutMs = harness.nowMs;
  harness.vouching = [];
  harness.run(40_000);
  assert.ok(
    harness.resetAtMs <= cutMs + TOTAL_MS,
    `reset ${harness.resetAtMs - cutMs} ms after the last answer was given`,
  );
});

test("Outside the primary view, grants do not extend the lease", () => {
  const harness = new Harness();
  harness.terms();
  harness.run(5_000);
  harness.view = viewOf(2, 1, 2, 3);
  harness.run(LEASE_MS + 1_000);
  assert.equal(harness.held, false);
  harness.terms();
  harness.run(100);
  assert.equal(harness.held, true);
});

test("An idle node feeds its watchdog without grants, and a node to be reset never does", () => {
  const harness = new Harness();
  harness.vouching = [];
  harness.terms({ idle: true });
  harness.run(60_000);
  assert.equal(harness.held, false);
  assert.ok(harness.resetAtMs > harness.nowMs);
  const resetRequestedMs = harness.nowMs;
  harness.terms({ idle: true, resetRequested: true });
  harness.terms({ idle: true });
  harness.run(10_000);
  assert.ok(harness.resetAtMs <= resetRequestedMs + TIMEOUT_MS);
});

test("With half of the votes, the lease depends on whether the other half could have quorum", () => {
  const cases = [
    { half: "none", vouching: [], held: true },
    { half: "any", vouching: [], held: false },
    { half: "any", vouching: [2], held: true },
    { half: 2, vouching: [], held: false },
    { half: 1, vouching: [], held: true },
  ] as const;
  for (const { half, vouching, held } of cases) {
    const harness = new Harness();
    harness.view = viewOf(1, 1, 2);
    harness.vouching = vouching;
    harness.terms({ view: harness.view.id, otherPartition: { ...votesOf(2), half } });
    harness.run(30_000);
    assert.equal(harness.held, held, `half ${half}, ${vouching.length} vouch`);
  }
});

test("A node grants a lease only to an incarnation in its own view, and not while it is in doubt", () => {
  const lease = new WatchdogLease({ id: 1, incarnation: 1 });
  const view = viewOf(4, 1, 2);
  const ask = (from: number, incarnation: number, about: View, mute = false) =>
    lease.receive(from, { type: "vouch-request", incarnation, view: about.id, askedMs: 7 }, { view, mute }, 1_000);
  assert.equal(ask(2, 1, view).length, 1);
  assert.deepEqual(
    [ask(2, 2, view), ask(3, 1, view), ask(2, 1, viewOf(3, 1, 2)), ask(2, 1, view, true)],
    [[], [], [], []],
  );
});

test("With a shared disk, an empty SBD slot is enough; a message resets the node despite any grants", () => {
  const harness = new Harness();
  harness.vouching = [];
  harness.terms({ usesDisk: true });
  for (let second = 0; second < 60; second += 1) {
    harness.keeper.readSlot({ beganMs: harness.nowMs, isResetRequested: false });
    harness.run(1_000);
  }
  assert.equal(harness.held, true);
  const lastReadMs = harness.nowMs - 1_000;
  harness.run(30_000);
  assert.equal(harness.held, false);
  assert.ok(harness.resetAtMs <= lastReadMs + TOTAL_MS);

  const other = new Harness();
  other.terms({ usesDisk: true });
  other.run(10_000);
  const resetRequestedMs = other.nowMs;
  other.keeper.readSlot({ beganMs: other.nowMs, isResetRequested: true });
  other.run(30_000);
  assert.ok(other.resetAtMs <= resetRequestedMs + TIMEOUT_MS);
});

test("A disk counts as lost when the slot has not been read for a lease, since the device was armed", () => {
  const harness = new Harness();
  const isLostAfter = (forMs: number) => {
    harness.run(forMs);
    return harness.hasLostDisk;
  };
  harness.terms();
  assert.equal(isLostAfter(2 * LEASE_MS), false, "without a disk");

  harness.terms({ disk: "/dev/shared" });
  assert.deepEqual([isLostAfter(LEASE_MS - 100), isLostAfter(200)], [false, true]);

  harness.keeper.readSlot({ beganMs: harness.nowMs, isResetRequested: false });
  assert.deepEqual([isLostAfter(LEASE_MS - 100), isLostAfter(200)], [false, true]);

  harness.terms({ disk: "/dev/shared", firstNumber: 3 });
  assert.equal(isLostAfter(0), false);
});
