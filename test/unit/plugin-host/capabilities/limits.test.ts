// Tests the rate and concurrency limits of an instance, with a fake clock. `harness` collects the events.

import assert from "node:assert/strict";
import { test } from "node:test";
import { openLimits } from "../../../../runtime/plugin-host/capabilities/limits.ts";
import type { PluginEvent } from "../../../../runtime/plugin-host/types.ts";

function harness() {
  const events: PluginEvent[] = [];
  const clock = { nowMs: 0 };
  const limits = openLimits(
    (event) => events.push(event),
    () => clock.nowMs,
  );
  return { events, clock, limits };
}

/** Counts how many of the attempts are allowed. */
function allowed(attempts: number, attempt: (number: number) => void): number {
  let done = 0;
  for (let number = 0; number < attempts; number += 1) {
    try {
      attempt(number);
      done += 1;
    } catch (error) {
      assert.equal(Reflect.get(Object(error), "code"), "plugin-excess");
    }
  }
  return done;
}

test("attribute changes are rate-limited, and the refusal is reported once", () => {
  const { events, clock, limits } = harness();
  const one = limits.of("agents/x", "r1");
  assert.equal(
    allowed(500, () => one.count("attributes")),
    100,
  );
  assert.deepEqual(
    events.map(({ code, text, resource }) => [code, text, resource]),
    [
      [
        "plugin-excess",
        "agents/x (for r1) has made 100 changes of node attributes and scores within 10 s, so no more are made. Reduce the rate of these calls in the plugin: do not repeat a value that has not changed, and await each step before the next.",
        "r1",
      ],
    ],
  );
  limits.of("agents/x", "r2").count("attributes");
  one.count("state");
  clock.nowMs = 10_000;
  assert.equal(
    allowed(500, () => limits.of("agents/x", "r1").count("attributes")),
    100,
  );
  assert.equal(events.length, 1, "the refusal is not reported again so soon");
  clock.nowMs = 700_000;
  allowed(101, () => one.count("attributes"));
  assert.equal(events.length, 2);
});

test("the number of distinct attributes of an instance is limited", () => {
  const { limits } = harness();
  const one = limits.of("agents/x", "r1");
  assert.equal(
    allowed(1_000, (number) => one.countName(`a${number}`)),
    64,
  );
  one.countName("a7");
});

test("concurrent programs, requests and searches are limited", async () => {
  const { events, limits } = harness();
  const one = limits.of("agents/x", "r1");
  const ends: (() => void)[] = [];
  const works = Array.from({ length: 20 }, () =>
    one.during("run", () => new Promise<void>((resolve) => ends.push(resolve))),
  );
  const settled = Promise.allSettled(works);
  for (const end of ends) end();
  const refused = (await settled).filter(({ status }) => status === "rejected");
  assert.deepEqual([ends.length, refused.length, events.length], [16, 4, 1]);
  await one.during("run", async () => undefined);
  await assert.rejects(
    one.during("processes", async () => {
      throw new Error("no /proc");
    }),
    /no \/proc/,
  );
  assert.equal(events.length, 1, "the work's own failure is no event");
});
