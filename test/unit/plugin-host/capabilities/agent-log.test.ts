// Tests which of an agent's log lines are kept with the output of its resource. `call(verb, ...entries)` stands for one
// call of the resource "web" that logs these entries, and `lines` collects what is kept.

import assert from "node:assert/strict";
import { test } from "node:test";
import { AgentLog } from "../../../../runtime/plugin-host/capabilities/agent-log.ts";

function open() {
  const lines: string[] = [];
  const clock = { nowMs: 0 };
  const append = (_: string, text: string) =>
    lines.push(
      ...text
        .replace(/^\[.*?\] /gm, "")
        .trimEnd()
        .split("\n"),
    );
  const log = new AgentLog(append, () => clock.nowMs);
  const call = (verb: string, ...entries: string[]): void => {
    log.begin("web", verb);
    for (const entry of entries) log.write("web", "info", entry);
  };
  return { lines, clock, log, call };
}

test("what every monitor logs is written once, and counted when it ends", () => {
  const { lines, clock, call } = open();
  for (let round = 0; round < 1_000; round += 1) {
    clock.nowMs += 10_000;
    call("monitor", "asking", "slow\n  at api.ts");
    if (round % 7 === 0) call("preflight", "ready");
  }
  assert.deepEqual(lines.splice(0), ["asking", "slow", "  at api.ts", "ready"]);

  call("monitor", "asking");
  call("monitor", "asking", "slow\n  at api.ts");
  assert.match(lines.join(), /^\D*999\D*slow,slow, {2}at api\.ts$/);
});

test("each operation is logged afresh, and so is the monitor after it", () => {
  const { lines, call } = open();
  for (const verb of ["monitor", "start", "start", "monitor"]) call(verb, "asking");
  assert.equal(lines.length, 4);
});

test("a monitor that never repeats itself is throttled for a while, but not its errors or other calls", () => {
  const { lines, clock, log, call } = open();
  for (let round = 0; round < 10_000; round += 1) call("monitor", `round ${round}`);
  assert.ok(lines.splice(0).join().length < 16_384);

  log.write("web", "error", "thrown");
  call("preflight", "ready");
  call("monitor", "dropped");
  clock.nowMs += 600_000;
  call("monitor", "again");
  assert.deepEqual(lines, ["thrown", "ready", "again"]);
});

test("nothing is kept of what has had no call, such as an alert's recipient", () => {
  const { lines, log } = open();
  log.write("mail", "warn", "undelivered");
  assert.deepEqual(lines, []);
});
