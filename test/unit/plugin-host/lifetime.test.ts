import assert from "node:assert/strict";
import { test } from "node:test";
import { Lifetime } from "../../../runtime/plugin-host/lifetime.ts";

test("its signal has the first reason, whether it was created before or after the end", () => {
  const [early, late] = [new Lifetime(), new Lifetime()];
  const { signal } = early;
  assert.equal(signal.aborted, false);
  for (const reason of ["first", "second"]) for (const one of [early, late]) one.end(new Error(reason));
  assert.throws(() => signal.throwIfAborted(), /first/);
  assert.throws(() => late.signal.throwIfAborted(), /first/);
  assert.throws(() => late.throwIfOver(), /first/);
});

test("an attempt ends with its call, and a call outlives its attempts", () => {
  const controller = new AbortController();
  const call = Lifetime.until(controller.signal);
  call.part().end("failed");
  const second = call.part();
  assert.equal(second.isOver, false);
  controller.abort("late");
  const all = [second, call.part(), Lifetime.until(controller.signal)];
  assert.deepEqual(
    all.map(({ reason }) => reason),
    ["late", "late", "late"],
  );
});
