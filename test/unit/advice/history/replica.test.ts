// When a node sends its new marks to the members.

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { Replica, type ReplicaDeps } from "../../../../runtime/advice/history/recorder/replica.ts";
import { ObserverScope } from "../../../../runtime/node/observers.ts";
import { realTimers } from "../../../../runtime/os/timers.ts";

/** Writes a mark every 10 ms for two seconds, and returns the number of marks in each message. */
function batches(t: TestContext, isCrowded: boolean): number[] {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const sizes: number[] = [];
  const call: ReplicaDeps["call"] = async (_peer, { marks }) => void sizes.push(marks.length);
  const scope = new ObserverScope(realTimers, assert.ifError);
  const replica = new Replica({ scope, peers: () => [2], call, isCrowded: () => isCrowded, onAdded() {} }, []);

  for (let epochMs = 0; epochMs < 2_000; epochMs += 10) {
    replica.write([{ kind: "up", resource: `r${epochMs}`, node: "n1", earliestEpochMs: epochMs, epochMs }]);
    t.mock.timers.tick(10);
  }
  return sizes;
}

test("the first mark is sent at once, and the others ten times a second", (t) => {
  assert.deepEqual(batches(t, false), [1, 9, ...Array(19).fill(10)]);
});

test("while many operations run, marks are sent once a second", (t) => {
  assert.deepEqual(batches(t, true), [1, 99, 100]);
});
