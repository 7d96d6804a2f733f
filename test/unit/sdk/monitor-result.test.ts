// A malformed part of a report means the same in this process as after the sandbox's JSON.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parseMonitorResult, plainMonitorResult } from "../../../sdk/monitor-result.ts";

function withGetter(object: object, name: string, get: () => unknown): object {
  return Object.defineProperty(object, name, { get, enumerable: true });
}

test("no malformed part changes the state", () => {
  const cycle: object = withGetter({}, "next", () => cycle);
  const { proxy, revoke } = Proxy.revocable({}, {});
  revoke();
  const values = [1n, Number.NaN, cycle, proxy, Symbol(), { toJSON: assert.fail }, { lagMs: 1n }];

  for (const name of ["degraded", "unavailable", "detail", "figures", "failover", "other"]) {
    for (const get of [assert.fail, ...values.map((value) => () => value)]) {
      const result = withGetter({ state: "promoted" }, name, get);
      const parsed = parseMonitorResult(result);
      assert.ok(parsed?.state === "promoted" && parsed.problems.length > 0, name);
      assert.deepEqual(parseMonitorResult(JSON.parse(JSON.stringify(plainMonitorResult(result)))), parsed);
    }
  }
});

test("an unreadable state or failure is no result", () => {
  for (const name of ["state", "failed"])
    assert.equal(parseMonitorResult(withGetter({ state: "running" }, name, assert.fail)), undefined);
});
