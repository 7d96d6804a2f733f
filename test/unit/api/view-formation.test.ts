// When a question about quorum is answered while views change.

import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { FORMATION_GRACE_MS, ViewFormation } from "../../../runtime/api/view-formation.ts";
import { EventLog } from "../../../runtime/node/events/event-log.ts";

function formingNode() {
  const node = { standing: undefined as { established: boolean } | undefined, events: new EventLog() };
  const timers = new Set<() => void>();
  const formation = new ViewFormation(node, {
    after(delayMs, call) {
      assert.equal(delayMs, FORMATION_GRACE_MS);
      timers.add(call);
      return () => void timers.delete(call);
    },
  });

  return {
    formation,
    timers,
    view(established: boolean) {
      node.standing = { established };
      node.events.changed();
    },
  };
}

const isResolved = (promise: Promise<void>) => Promise.race([promise.then(() => true), setImmediate(false)]);

test("an answer waits only while a view forms", async () => {
  const { formation, timers, view } = formingNode();
  assert.ok(await isResolved(formation.settled()), "before the first view");

  view(false);
  const answer = formation.settled();
  assert.ok(!(await isResolved(answer)));

  view(true);
  assert.ok(await isResolved(answer));
  assert.ok(await isResolved(formation.settled()));
  assert.equal(timers.size, 0);
});

test("views that are never established share one grace period, and the next change gets a new one", async () => {
  const { formation, timers, view } = formingNode();
  view(false);
  const answer = formation.settled();
  view(false);
  assert.equal(timers.size, 1);

  for (const expire of timers) expire();
  view(false);
  assert.ok(await isResolved(answer));
  assert.ok(await isResolved(formation.settled()));

  view(true);
  view(false);
  assert.ok(!(await isResolved(formation.settled())));
});
