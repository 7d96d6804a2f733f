// Notifications to systemd: each is sent once and retried on failure, and watchdog keepalives come only from a live
// node.

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import type { QuorumState } from "../../../runtime/kernel/messages.ts";
import { EventLog } from "../../../runtime/node/events/event-log.ts";
import { SystemdStatus, statusLine } from "../../../runtime/node/systemd-status.ts";

const quorumState = (members: number, quorate: boolean, primary = quorate): QuorumState => ({
  view: {
    id: { number: 1, proposer: 1 },
    members: Array.from({ length: members }, (_, index) => ({
      id: index + 1,
      incarnation: 1,
      seniority: 1,
      primaryNumber: 1,
      featureLevel: 1,
    })),
    departures: [],
  },
  coordinator: 1,
  quorate,
  primary,
  established: true,
  primaryNumber: 1,
  votes: members,
  expectedVotes: 3,
  reason: "",
  missing: [],
});

/** Waits until the callbacks of settled promises have run. */
const settled = () => new Promise((resolve) => setImmediate(resolve));

/**
 * `world.arrives` says whether notifications reach systemd, and `world.pulse` whether the network thread responds.
 * `since` returns the notifications since its last call, and `turn` advances the clock.
 */
function begin(t: TestContext, watchdogMs?: number, hasText = true) {
  t.mock.timers.enable({ apis: ["setInterval"] });
  const notified: string[] = [];
  const world = { standing: quorumState(3, true), stopping: false, events: new EventLog(), arrives: true, pulse: true };
  const report = new SystemdStatus({
    manager: {
      watchdogMs,
      notify: async (lines) => {
        if (world.arrives) notified.push(lines.join(" "));
        return world.arrives;
      },
    },
    host: world,
    statusText: () => (hasText ? statusLine(world, 3) : undefined),
    isNetworkResponsive: async () => world.pulse,
    givenUpMs: 4_000,
  });
  t.after(() => report.close());
  const since = async (): Promise<string[]> => {
    await settled();
    return notified.splice(0);
  };
  const turn = (ms: number) => t.mock.timers.tick(ms);
  return { world, report, since, turn };
}

test("each state is sent once, and retried on failure", async (t) => {
  const { world, report, since, turn } = begin(t);
  assert.deepEqual(await since(), ["READY=1 STATUS=member, 3 of 3 nodes, quorum"]);
  world.events.changed();
  turn(60_000);
  assert.deepEqual(await since(), []);
  world.standing = quorumState(1, false);
  world.arrives = false;
  world.events.changed();
  assert.deepEqual(await since(), []);
  world.arrives = true;
  turn(5_000);
  assert.deepEqual(await since(), ["READY=1 STATUS=member, 1 of 3 nodes, no quorum"]);
  report.reloaded();
  const [reloading, ready] = await since();
  assert.match(reloading ?? "", /^RELOADING=1 MONOTONIC_USEC=\d+$/);
  assert.match(ready ?? "", /^READY=1/);
  world.stopping = true;
  world.events.changed();
  assert.match((await since()).join(), /^STOPPING=1 STATUS=stopping/);
});

test("keepalives are sent only while the network thread responds, and the watchdog timeout exceeds the cluster's", async (t) => {
  const { world, since, turn } = begin(t, 1_000);
  assert.equal((await since())[0], "WATCHDOG_USEC=8000000");
  turn(2_000);
  assert.deepEqual(await since(), ["WATCHDOG=1"]);
  world.pulse = false;
  turn(2_000);
  assert.deepEqual(await since(), []);
});

test("without a status text, the node is still ready and feeds the watchdog", async (t) => {
  const { since, turn } = begin(t, 60_000, false);
  turn(5_000);
  assert.deepEqual(await since(), ["READY=1 STATUS=unknown", "WATCHDOG=1"]);
});

test("a longer watchdog timeout is kept", async (t) => {
  const { since } = begin(t, 60_000);
  assert.deepEqual(await since(), ["READY=1 STATUS=member, 3 of 3 nodes, quorum"]);
});

test("the status line shows the node's state", () => {
  const line = (of: QuorumState | undefined) => statusLine({ standing: of, stopping: false }, 3);
  assert.equal(line(undefined), "joining the cluster");
  assert.equal(line({ ...quorumState(2, false), established: false }), "joining the cluster");
  assert.equal(line(quorumState(2, true, false)), "member, 2 of 3 nodes, quorum, joining");
});
