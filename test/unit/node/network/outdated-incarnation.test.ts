// A node numbers its incarnation by the clock. If the clock was wrong at the start, the number is too low and the peers
// ignore the node. Tests when the node restarts to get a new number.

import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { type IncarnationWatch, watchIncarnation } from "../../../../runtime/node/network/outdated-incarnation.ts";

const peer = { number: 2, name: "n2", longestSilenceMs: 0, sent: 0, received: 0, dropped: {}, lastDrop: undefined };
const hearing = (silenceMs: number) => async () => ({ peers: [{ ...peer, links: [{ address: "a", silenceMs }] }] });

/** How often the node asks to restart. By default it hears a peer, is not admitted, and its clock has jumped ahead. */
async function restarts(changes: Partial<IncarnationWatch>): Promise<number> {
  const due = new Set<() => void>();
  let count = 0;
  const after = (_: number, run: () => void) => {
    due.add(run);
    return () => void due.delete(run);
  };
  const watch = watchIncarnation({
    incarnation: 100_000,
    startByClock: () => 1_800_000_000_000,
    isAdmitted: () => false,
    report: hearing(10),
    timers: { after },
    onOutdated: () => {
      count += 1;
    },
    ...changes,
  });

  watch.changed();
  for (let second = 0; second < 10; second += 1) {
    for (const run of [...due]) if (due.delete(run)) run();
    await nextTurn();
  }
  return count;
}

test("a node that is shut out restarts once its clock is set", async () => {
  assert.equal(await restarts({}), 1);
});

test("a node stays as it is while its clock agrees, or it hears nobody", async () => {
  assert.equal(await restarts({ startByClock: () => 100_500 }), 0);
  assert.equal(await restarts({ report: hearing(60_000) }), 0);
});

test("a node that has had a peer or quorum stays as it is", async () => {
  assert.equal(await restarts({ isAdmitted: () => true }), 0);
});
