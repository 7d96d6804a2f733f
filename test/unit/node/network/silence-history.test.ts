// Tests when a shorter detection timeout is proposed, from the longest silence of each peer in the last week.
import assert from "node:assert/strict";
import { test } from "node:test";
import { detectionAdvice, SilenceHistory } from "../../../../runtime/node/network/silence-history.ts";

const DAY_MS = 86_400_000;

/** A node whose heartbeat arrives every 200 ms. */
class Peer {
  readonly silences = new SilenceHistory();
  nowMs = 0;
  incarnation = 1;

  /** The detection time that is proposed after this many further days. */
  after(days: number): string | undefined {
    for (const endMs = this.nowMs + days * DAY_MS; this.nowMs < endMs; this.nowMs += 200)
      this.silences.received(this.incarnation, this.nowMs);
    return detectionAdvice([this.silences.longestMs(this.nowMs)], 1_000)?.match(/"detectionTimeoutMs": (\d+)/)?.[1];
  }
}

test("a shorter detection time is proposed after a quiet week, and one pause withdraws that for a week", () => {
  const peer = new Peer();
  assert.equal(peer.after(6.9), undefined);
  assert.equal(peer.after(0.2), "300");
  peer.nowMs += 200;
  assert.equal(peer.after(0.1), "500");
  peer.nowMs += 600;
  assert.equal(peer.after(7), undefined);
  assert.equal(peer.after(1), "300");
});

test("a restart is no pause, but days without the node prove nothing", () => {
  const peer = new Peer();
  peer.after(7.1);
  peer.nowMs += 60_000;
  assert.equal(peer.after(0), undefined);
  peer.incarnation += 1;
  assert.equal(peer.after(0.1), "300");
  peer.nowMs += 4 * DAY_MS;
  peer.incarnation += 1;
  assert.equal(peer.after(0.1), undefined);
});

test("the worst node counts, and only a shorter time is proposed", () => {
  assert.equal(detectionAdvice([210, 900], 1_000), undefined);
  assert.equal(detectionAdvice([70], 300), undefined);
  assert.equal(detectionAdvice([], 1_000), undefined);
});
