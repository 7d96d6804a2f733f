// Tests the liveness watch after a fence device has reported "off": one request, then a report when the incarnation is
// silent and when it is alive.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { MembershipEffect } from "../../../../runtime/kernel/membership/contract.ts";
import { Membership } from "../../../../runtime/kernel/membership/membership.ts";

const INTERVAL_MS = 200;
const TIMEOUT_MS = 1_000;

/** Node 1, which receives heartbeats of node 2 as the test directs. */
class Harness {
  nowMs = 0;
  readonly told: { readonly atMs: number; readonly heard: boolean }[] = [];
  #sequence = 0;
  readonly #membership = new Membership({
    self: 1,
    incarnation: 1,
    featureLevel: 1,
    peers: [2],
    links: 1,
    heartbeatIntervalMs: INTERVAL_MS,
    detectionTimeoutMs: TIMEOUT_MS,
    mainSilenceMs: 1e9,
  });

  #take(effects: readonly MembershipEffect[]): void {
    for (const effect of effects) {
      if (effect.type === "watched") this.told.push({ atMs: this.nowMs, heard: effect.heard });
    }
  }

  beat(incarnation = 1): void {
    this.#sequence += 1;
    const view = { number: 1, proposer: 2 };
    const beat = { type: "heartbeat", incarnation, sequence: this.#sequence, heard: [], view } as const;
    const datagram = { ...beat, promised: 0, featureLevel: 1 };
    this.#take(this.#membership.step({ type: "datagram", from: 2, link: 0, datagram }, this.nowMs));
  }

  watch(incarnation = 1): void {
    this.#take(this.#membership.step({ type: "watch", node: 2, incarnation }, this.nowMs));
  }

  /** Time passes; with or without heartbeats. */
  pass(forMs: number, beating: boolean, incarnation = 1): void {
    const endMs = this.nowMs + forMs;
    while (this.nowMs < endMs) {
      this.nowMs += INTERVAL_MS / 2;
      if (beating && this.nowMs % INTERVAL_MS === 0) this.beat(incarnation);
      else this.#take(this.#membership.step({ type: "tick" }, this.nowMs));
    }
  }

  /** Pauses this node. Datagrams sent meanwhile are read in one batch. */
  sleep(forMs: number): void {
    this.nowMs += forMs;
    for (let sent = 0; sent < forMs / INTERVAL_MS; sent += 1) this.beat();
  }
}

test("a node that has long been silent is reported silent at once", () => {
  const harness = new Harness();
  harness.pass(1_000, true);
  harness.pass(1_500, false);
  harness.watch();
  assert.deepEqual(harness.told, [{ atMs: 2_500, heard: false }]);
});

test("a node that falls silent now is reported after the detection timeout", () => {
  const harness = new Harness();
  harness.pass(1_000, true);
  harness.watch();
  harness.pass(2_000, false);
  assert.deepEqual(harness.told, [{ atMs: 2_000, heard: false }]);
});

test("a node that keeps sending is reported alive once", () => {
  const harness = new Harness();
  harness.pass(1_000, true);
  harness.watch();
  harness.pass(6_000, true);
  assert.deepEqual(harness.told, [{ atMs: 3_000, heard: true }]);
});

test("a node that resumes after the silence is alive; a single late datagram does not count", () => {
  const harness = new Harness();
  harness.pass(1_000, true);
  harness.pass(1_500, false);
  harness.watch();
  harness.pass(1_500, false);
  harness.beat();
  harness.pass(3_000, false);
  harness.beat();
  harness.pass(3_000, false);
  assert.equal(harness.told.length, 1);
  harness.pass(2_000, true);
  assert.deepEqual(harness.told[1], { atMs: harness.nowMs - 2_000 + 3 * INTERVAL_MS, heard: true });
  assert.equal(harness.told.length, 2);
});

test("a later incarnation does not keep the earlier one alive", () => {
  const harness = new Harness();
  harness.pass(1_000, true);
  harness.watch();
  harness.pass(400, true, 2);
  assert.deepEqual(harness.told, [{ atMs: 1_200, heard: false }]);
  harness.pass(5_000, true, 2);
  assert.equal(harness.told.length, 1);
});

test("datagrams queued while this node was paused do not prove liveness", () => {
  const harness = new Harness();
  harness.pass(1_000, true);
  harness.watch();
  harness.sleep(5_000);
  harness.pass(3_000, false);
  assert.deepEqual(
    harness.told.map(({ heard }) => heard),
    [false],
  );
});
