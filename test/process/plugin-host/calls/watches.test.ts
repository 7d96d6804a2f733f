// Tests watches, which turn an event such as the exit of a process into an early monitor: what counts as an event, and
// how events back off.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { Watches } from "../../../../runtime/plugin-host/calls/watches.ts";
import { parseWatches } from "../../../../sdk/watch.ts";
import { eventually } from "../../../eventually.ts";

/** `delaysMs` records the delay of each requested monitor. `follow` starts a process, and watches it for "web". */
function open(t) {
  const delaysMs: number[] = [];
  const clock = { nowMs: 0 };
  const watches = new Watches(
    (_resource, afterMs) => delaysMs.push(afterMs),
    () => clock.nowMs,
  );
  t.after(() => watches.close());

  const follow = () => {
    const child = spawn("sleep", ["infinity"]);
    t.after(() => child.kill());
    watches.follow("web", { watches: [{ process: child.pid }] });
    return child;
  };
  return { delaysMs, clock, watches, follow };
}

test("events that a service survives back off, and are prompt again after a quiet minute", async (t) => {
  const { delaysMs, clock, watches, follow } = open(t);
  for (const pauseMs of [0, 10, 10, 10, 10, 10, 1_000, 2_000, 64_000]) {
    clock.nowMs += pauseMs;
    const count = delaysMs.length;
    const child = follow();
    assert.equal(watches.isDue("web", false), false);

    child.kill();
    await eventually(() => delaysMs.length > count, "the event");
    assert.equal(watches.isDue("web", false), true);
  }

  assert.deepEqual(delaysMs, [0, 0, 0, 0, 0, 1_000, 2_000, 4_000, 0]);
});

test("every exit of a crash loop is reported at once", async (t) => {
  const { delaysMs, watches, follow } = open(t);
  for (let count = 0; count < 8; count += 1) {
    follow().kill();
    await eventually(() => delaysMs.length > count, "the event");
    watches.end("web");
  }

  assert.deepEqual(delaysMs, Array(8).fill(0));
});

test("an exit before the subscription is an event, and one during a stop is none", async (t) => {
  const { delaysMs, watches, follow } = open(t);
  const child = follow();
  watches.end("web");
  child.kill();
  await once(child, "exit");
  await sleep(20);
  assert.deepEqual(delaysMs, []);

  watches.follow("web", { watches: [{ process: child.pid }] });
  await eventually(() => delaysMs.length === 1, "the event");
});

test("what is missing from the start is reported once", async (t) => {
  const { delaysMs, watches } = open(t);
  const missing = [{ link: "systole-none" }, { address: "192.0.2.250" }, { mount: "/systole-none" }];
  const watched = { watches: [{ link: "lo" }, { address: "127.0.0.1" }, { mount: "/proc/" }, ...missing] };
  watches.follow("web", watched);
  await eventually(() => delaysMs.length >= missing.length, "the events");

  watches.follow("web", watched);
  await sleep(100);
  assert.equal(delaysMs.length, missing.length);
});

test("an agent's list is checked", () => {
  const valid = [
    { process: 1 },
    { unit: "a@b.service" },
    { link: "eth0.7" },
    { address: "::1" },
    { mount: "/srv/a b" },
  ];
  assert.deepEqual(parseWatches(valid), valid);

  const entries = [null, {}, { process: 0 }, { process: "1" }, { unit: "nginx" }, { link: "a/b" }, { mount: "srv" }];
  for (const entry of [...entries, { address: "192.0.2.1/24" }, { link: "eth0", mount: "/" }])
    assert.throws(() => parseWatches([entry]), JSON.stringify(entry));
  assert.throws(() => parseWatches(undefined));
});
