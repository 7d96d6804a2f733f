// Tests the delivery queue of one alert recipient: its order, its retries, and the alerts that it drops.

import assert from "node:assert/strict";
import { test } from "node:test";
import {
  INITIAL_BACKOFF_MS,
  MAX_ATTEMPTS,
  MAX_BACKOFF_MS,
  MAX_RETRY_AFTER_MS,
  MAX_WAITING_ALERTS,
  Recipient,
} from "../../../../runtime/services/alerts/recipient.ts";
import type { Sink } from "../../../../runtime/services/alerts/sinks.ts";
import type { AlertCall, AlertOutcome } from "../../../../runtime/services/calls.ts";
import type { UntimedEvent } from "../../../../runtime/services/node-events.ts";
import type { Alert } from "../../../../sdk/mod.ts";

const SINK: Sink = {
  id: "ops",
  path: "systole:webhook",
  parameters: {},
  timeoutMs: 30_000,
  timestampFormat: "%T",
  kinds: new Set(["node"]),
  attributes: undefined,
  failuresOnly: false,
  outageEnds: false,
  problems: false,
  heartbeatMs: 0,
};

function alert(sequence: number): Alert {
  const facts = { sequence, epochMs: 1_000 + sequence, timestamp: "", sender: "n1", text: `event ${sequence}` };
  return {
    kind: "attribute",
    deliveryId: `life-${sequence}-ops`,
    ...facts,
    node: "n1",
    nodeId: 1,
    name: "a",
    value: "b",
  };
}

/**
 * A call as text: the sequence number of its alert, "dropped N" for a count of dropped alerts, or "check" for a call
 * without an alert.
 */
function formatCall(call: AlertCall | undefined): string {
  if (call === undefined) return "nothing";
  if (call.alert === undefined) return "check";
  return call.alert.kind === "dropped" ? `dropped ${call.alert.count}` : `${call.alert.sequence}`;
}

const ERROR: AlertOutcome = { outcome: "error", reason: "no answer" };
const DONE: AlertOutcome = { outcome: "done" };

/** A recipient whose first check has succeeded. `answer` ends the call in flight. */
class Harness {
  nowMs = 0;
  readonly calls: AlertCall[] = [];
  readonly events: UntimedEvent[] = [];
  readonly recipient: Recipient;
  #ids = 0;

  constructor(sink: Sink = SINK) {
    this.recipient = new Recipient(sink, {
      sender: "n1",
      nextCallId: () => ++this.#ids,
      call: (call) => this.calls.push(call),
      emit: (event) => this.events.push(event),
      notices: { dueMs: () => Infinity, next: () => undefined, delivered: () => undefined },
    });
    this.proceed();
    this.answer(DONE);
    assert.deepEqual(this.taken(), ["check"]);
  }

  add(...sequences: number[]): void {
    for (const sequence of sequences) {
      this.recipient.add(alert(sequence));
      this.proceed();
    }
  }

  answer(outcome: AlertOutcome): void {
    this.recipient.outcome(outcome, this.nowMs);
    this.proceed();
  }

  proceed(): void {
    this.recipient.proceed(this.nowMs);
  }

  /** Advances to the next deadline; returns the elapsed time. */
  wait(): number {
    const untilMs = this.recipient.deadlineMs();
    assert(untilMs !== undefined, "it waits for something");
    const pauseMs = untilMs - this.nowMs;
    this.nowMs = untilMs;
    this.proceed();
    return pauseMs;
  }

  /** The deliveries since the last call. */
  taken(): string[] {
    return this.calls.splice(0).map(formatCall);
  }

  get codes(): string[] {
    return this.events.map(({ code }) => code);
  }
}

test("alerts go one after the other, in order", () => {
  const harness = new Harness();
  harness.add(1, 2, 3);
  assert.deepEqual(harness.taken(), ["1"]);
  harness.answer(DONE);
  harness.answer(DONE);
  harness.answer(DONE);
  assert.deepEqual(harness.taken(), ["2", "3"]);
  assert.equal(harness.recipient.busy, false);
  assert.deepEqual(harness.events, []);
});

test("a failure is retried with backoff under the same delivery id, and blocks later alerts", () => {
  const harness = new Harness();
  harness.add(1, 2);
  harness.answer(ERROR);
  assert.equal(harness.wait(), INITIAL_BACKOFF_MS);
  harness.answer({ outcome: "timeout", reason: "late" });
  assert.equal(harness.wait(), 2 * INITIAL_BACKOFF_MS);
  const ids = harness.calls.map((call) => call.alert?.deliveryId);
  assert.deepEqual(ids, ["life-1-ops", "life-1-ops", "life-1-ops"]);
  assert.deepEqual(harness.taken(), ["1", "1", "1"]);
  assert.match(
    harness.recipient.problem ?? "",
    /^Alerts to ops \(systole:webhook\) are not delivered from n1: late\. Queued: 2\.$/,
  );
  harness.answer(DONE);
  assert.deepEqual(harness.taken(), ["2"]);
  assert.equal(harness.recipient.problem, undefined);
  assert.deepEqual(harness.codes, ["alert-failed", "alert-works"]);
});

test("an undeliverable alert is dropped, the next is tried, and the recipient gets the count of dropped alerts", () => {
  const harness = new Harness();
  harness.add(1, 2);
  const pauses: number[] = [];
  for (let attempt = 1; attempt <= MAX_ATTEMPTS; attempt += 1) {
    harness.answer(ERROR);
    pauses.push(harness.wait());
  }
  assert.deepEqual(harness.taken(), [...Array.from({ length: MAX_ATTEMPTS }, () => "1"), "dropped 1"]);
  assert.equal(Math.max(...pauses), MAX_BACKOFF_MS);
  harness.answer(DONE);
  harness.answer(DONE);
  assert.deepEqual(harness.taken(), ["2"]);
  assert.deepEqual(harness.codes, ["alert-failed", "alert-dropped", "alert-works"]);
  assert.equal(harness.recipient.busy, false);
  assert.equal(harness.recipient.deadlineMs(), undefined);
});

test("a count that is never accepted does not block the alerts forever", () => {
  const harness = new Harness();
  harness.add(1, 2);
  for (let attempt = 0; attempt < 2 * MAX_ATTEMPTS; attempt += 1) {
    harness.answer(ERROR);
    harness.wait();
  }
  assert.equal(harness.taken().at(-1), "2");
});

test("a full queue drops the oldest alerts; the one in flight may still arrive", () => {
  const harness = new Harness();
  for (let sequence = 1; sequence <= MAX_WAITING_ALERTS + 3; sequence += 1) harness.add(sequence);
  assert.deepEqual(harness.taken(), ["1"]);
  harness.answer(DONE);
  assert.equal(harness.calls[0]?.alert?.sequence, 4, "in the place of the last one that is gone");
  harness.answer(DONE);
  assert.deepEqual(harness.taken(), ["dropped 3", "5"]);
  const [event] = harness.events;
  assert.match(
    event?.text ?? "",
    /^An alert was dropped, because delivery to ops \(systole:webhook\) failed from n1: its queue of 256 alerts/,
  );
});

test("an alert that is refused is not tried again", () => {
  const harness = new Harness();
  harness.add(1);
  harness.answer({ outcome: "refused", reason: "no such plugin" });
  harness.answer({ outcome: "refused", reason: "no such plugin" });
  assert.deepEqual(harness.taken(), ["1", "dropped 1"]);
  assert.equal(harness.recipient.deadlineMs(), undefined);
  harness.add(2);
  assert.deepEqual(harness.taken(), ["2"]);
  assert.equal(harness.events[0]?.severity, "error");
  assert.match(harness.events[0]?.text ?? "", /Fix the alert ops/);
});

test("a delay that a recipient requests is honoured, up to a limit", () => {
  const harness = new Harness();
  harness.add(1);
  harness.answer({ ...ERROR, retryAfterMs: 120_000 });
  assert.equal(harness.wait(), 120_000);
  harness.answer({ ...ERROR, retryAfterMs: 1 });
  assert.equal(harness.wait(), 2 * INITIAL_BACKOFF_MS);
  harness.answer({ ...ERROR, retryAfterMs: 1e12 });
  assert.equal(harness.wait(), MAX_RETRY_AFTER_MS);
});

test("a recipient that is gone gets nothing until the configuration changes, and then learns what it missed", () => {
  const harness = new Harness();
  harness.add(1, 2);
  harness.answer({ outcome: "gone", reason: "The server answered 410" });
  harness.add(3);
  assert.deepEqual(harness.taken(), ["1"]);
  assert.equal(harness.recipient.deadlineMs(), undefined);
  assert.match(harness.recipient.problem ?? "", /410/);
  harness.recipient.configure({ ...SINK, recipient: "https://new.example.net/" });
  harness.proceed();
  harness.answer(DONE);
  assert.deepEqual(harness.taken(), ["check", "dropped 3"]);
});

test("a changed configuration is checked, and the count of dropped alerts is then reported", () => {
  const harness = new Harness();
  harness.add(1);
  harness.answer({ outcome: "refused", reason: "no such plugin" });
  harness.answer({ outcome: "refused", reason: "no such plugin" });
  harness.taken();
  harness.recipient.configure({ ...SINK });
  harness.proceed();
  assert.deepEqual(harness.taken(), [], "nothing has changed");
  harness.recipient.configure({ ...SINK, path: "systole:other" });
  harness.proceed();
  harness.answer(DONE);
  assert.deepEqual(harness.taken(), ["check", "dropped 1"]);
  assert.equal(harness.recipient.problem, undefined);
  assert.equal(harness.codes.at(-1), "alert-works");
});

test("a changed configuration ends the backoff", () => {
  const harness = new Harness();
  harness.add(1);
  harness.answer(ERROR);
  harness.taken();
  harness.recipient.configure({ ...SINK, timeoutMs: 1_000 });
  harness.proceed();
  harness.answer(DONE);
  assert.deepEqual(harness.taken(), ["check", "1"]);
});

test("a program is called once for each alert, and is not notified of missed alerts", () => {
  const harness = new Harness({ ...SINK, path: "/usr/share/pacemaker/alerts/alert_file.sh" });
  harness.add(1, 2);
  harness.answer(ERROR);
  harness.answer(DONE);
  assert.deepEqual(harness.taken(), ["1", "2"]);
  assert.deepEqual(harness.codes, ["alert-failed", "alert-dropped", "alert-works"]);
});

test("dropped alerts are reported at the 1st, 10th and 100th", () => {
  const harness = new Harness({ ...SINK, path: "/bin/false" });
  for (let sequence = 1; sequence <= 120; sequence += 1) {
    harness.add(sequence);
    harness.answer(ERROR);
  }
  assert.equal(harness.codes.filter((code) => code === "alert-dropped").length, 3);
  assert.equal(harness.codes.filter((code) => code === "alert-failed").length, 1);
});
