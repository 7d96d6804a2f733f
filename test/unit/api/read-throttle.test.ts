// The work for read-only callers yields, and is bounded.

import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { auditedObjects } from "../../../runtime/api/audit-record.ts";
import { checkValueLimit, ReadThrottle } from "../../../runtime/api/read-throttle.ts";
import { validateParams } from "../../../runtime/protocol/control/request-line.ts";
import { API_LIMITS } from "../../../runtime/protocol/control/schema.ts";

test("other work gets a turn between any two steps, also after one that failed", async () => {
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

test("few requests of a method run at once, and they do not hold up other methods", async () => {
  const readers = new ReadThrottle();
  let started = 0;
  const hang = () => new Promise(() => (started += 1));
  for (let count = 0; count < 10; count += 1) void readers.run("fencing", hang);
  await nextTurn();
  assert.equal(await readers.run("status", () => "answered"), "answered");
  assert.equal(started, 2);
});

test("large requests wait only up to a bound, and do not keep small ones out", () => {
  const readers = new ReadThrottle();
  const large = "x".repeat(API_LIMITS.requestBytes);
  const release = readers.hold(large);
  assert.throws(() => readers.hold(large), { code: "too-many-requests" });
  readers.hold("{}");
  release();
  readers.hold(large);
});

test("values are counted before a line is parsed, and commas in a text are none", () => {
  const values = `[${"0,".repeat(API_LIMITS.readerValues)}0]`;
  assert.throws(() => checkValueLimit(values), { code: "request-too-large" });
  checkValueLimit(JSON.stringify([`"${values}`]));
  const named = (name: (at: number) => string) =>
    JSON.stringify(Array.from({ length: 20_000 }, (_, at) => ({ [name(at)]: 1 })));
  assert.throws(() => checkValueLimit(named((at) => `name${at}`)), { code: "request-too-large" });
  checkValueLimit(named(() => "name"));
});

test("the audit takes parameters that cannot be made a text", () => {
  assert.equal(auditedObjects({ change: { edits: [{ element: { name: { toString: 1 } } }] } }), "");
});

test("only a small request is searched for the place of its error", () => {
  const question = (count: number) => ({ sinceEpochMs: 0, untilEpochMs: 1, limit: 1, resources: Array(count).fill(1) });
  assert.throws(() => validateParams("events", question(1)), { code: "request-invalid", message: /\/resources\/0/ });
  assert.throws(() => validateParams("events", question(100_000)), { code: "request-invalid", message: /^[^/]*$/ });
});
