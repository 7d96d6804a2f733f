// Work for read-only callers yields to the event loop, and is bounded.

import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { auditedObjects } from "../../../runtime/api/audit-record.ts";
import { checkValueLimit, ReadThrottle } from "../../../runtime/api/read-throttle.ts";
import { validateParams } from "../../../runtime/protocol/control/request-line.ts";
import { API_LIMITS } from "../../../runtime/protocol/control/schema.ts";

test("other work runs between any two steps, also after a failed one", async () => {
  const readers = new ReadThrottle();
  const order: string[] = [];
  const step = (): void => {
    order.push("reader");
    setImmediate(() => order.push("node"));
    throw new Error("failed");
  };
  await Promise.allSettled([readers.step(step), readers.step(step), readers.step(step)]);
  assert.deepEqual(order.slice(0, 5), ["reader", "node", "reader", "node", "reader"]);
});

test("concurrency is limited per method, and one method does not block others", async () => {
  const readers = new ReadThrottle();
  let started = 0;
  const hang = () => new Promise(() => (started += 1));
  for (let count = 0; count < 10; count += 1) void readers.run("fencing", hang);
  await nextTurn();
  assert.equal(await readers.run("status", () => "answered"), "answered");
  assert.equal(started, 2);
});

test("the queue of large requests is bounded, and does not block small ones", () => {
  const readers = new ReadThrottle();
  const large = "x".repeat(API_LIMITS.requestBytes);
  const release = readers.hold(large);
  assert.throws(() => readers.hold(large), { code: "too-many-requests" });
  // `hold` throws if there is no room.
  readers.hold("{}");
  release();
  readers.hold(large);
});

test("values are counted before a line is parsed, ignoring commas in strings", () => {
  const values = `[${"0,".repeat(API_LIMITS.readerValues)}0]`;
  assert.throws(() => checkValueLimit(values), { code: "request-too-large" });
  checkValueLimit(JSON.stringify([`"${values}`]));
  const named = (name: (at: number) => string) =>
    JSON.stringify(Array.from({ length: 20_000 }, (_, at) => ({ [name(at)]: 1 })));
  assert.throws(() => checkValueLimit(named((at) => `name${at}`)), { code: "request-too-large" });
  checkValueLimit(named(() => "name"));
});

test("the audit tolerates parameters that cannot be converted to a string", () => {
  assert.equal(auditedObjects({ change: { edits: [{ element: { name: { toString: 1 } } }] } }), "");
});

test("the location of an error is reported only for small requests", () => {
  const question = (count: number) => ({ sinceEpochMs: 0, untilEpochMs: 1, limit: 1, resources: Array(count).fill(1) });
  assert.throws(() => validateParams("events", question(1)), { code: "request-invalid", message: /\/resources\/0/ });
  assert.throws(() => validateParams("events", question(100_000)), { code: "request-invalid", message: /^[^/]*$/ });
});
