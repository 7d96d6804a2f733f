// Tests that a call waits for a plugin whose start is late on a busy machine, but not for one that has failed.

import assert from "node:assert/strict";
import { mock, test } from "node:test";
import { PluginError } from "../../../../runtime/plugin-host/plugin-error.ts";
import { retryLateStart } from "../../../../runtime/plugin-host/sandbox/late-start.ts";
import { GuestGone } from "../../../../runtime/plugin-host/sandbox/session.ts";

const late = new PluginError("plugin-import", "x was late.", { cause: new GuestGone("late", { late: true }) });
const dead = new PluginError("plugin-import", "x died.", { isTransient: true, cause: new GuestGone("dead") });

/** A load function that fails with these errors in turn, and then succeeds. */
function loads(...errors: Error[]): { load: () => Promise<string>; left: Error[] } {
  const load = async (): Promise<string> => {
    const error = errors.shift();
    if (error !== undefined) throw error;
    return "loaded";
  };
  return { load, left: errors };
}

test("a late start is retried; a failed one is not", async () => {
  mock.timers.enable({ apis: ["setTimeout"] });
  try {
    const { signal } = new AbortController();
    let loaded: string | undefined;
    const loading = retryLateStart(loads(late, late).load, signal).then((text) => {
      loaded = text;
    });
    while (loaded === undefined) {
      await new Promise((resolve) => setImmediate(resolve));
      mock.timers.tick(500);
    }
    await loading;
    await assert.rejects(retryLateStart(loads(dead).load, signal), dead);
    await assert.rejects(retryLateStart(loads(late).load), late, "without a signal, there is no retry");
  } finally {
    mock.timers.reset();
  }
});

test("the end of the call ends the wait, also for a load that hangs", async () => {
  const call = new AbortController();
  const never = retryLateStart(() => new Promise(() => {}), call.signal);
  const again = retryLateStart(() => Promise.reject(late), call.signal);
  await new Promise((resolve) => setImmediate(resolve));
  call.abort(new Error("its time is over"));
  await assert.rejects(never, /its time is over/);
  await assert.rejects(again, late);
});
