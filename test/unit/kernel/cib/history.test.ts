// Tests the configuration history: its content, its retention, and that equal logs have equal histories however they
// were built. `grow(log, n)` appends n changes by the author "w" (log-harness.ts).

import assert from "node:assert/strict";
import { test } from "node:test";
import { createDigest } from "../../../../runtime/kernel/cib/digest.ts";
import {
  documentAfter,
  HISTORY_CHANGE_CHARACTERS,
  HISTORY_CHANGES,
  HISTORY_CHARACTERS,
  HISTORY_ENTRIES,
} from "../../../../runtime/kernel/cib/history.ts";
import { catchUpFor, DurableLog, extendLog, snapshotOf } from "../../../../runtime/kernel/cib/log.ts";
import { emptyCib } from "../../../../runtime/kernel/cib/version.ts";
import type { LogPosition } from "../../../../runtime/kernel/messages.ts";
import { property } from "../cluster.ts";
import { FOUNDED, grow, newLog } from "./log-harness.ts";

const digestOf = createDigest((text) => text);
const BEHIND: LogPosition = { ...FOUNDED, intact: false };

test("each change is recorded with its number, author, reason and time, and every earlier document can be reconstructed", () => {
  const log = newLog();
  const documents = [log.document];
  for (let i = 0; i < 30; i += 1) documents.push(grow(log, 1).document);
  const { history, document } = log;
  assert.deepEqual(history.map(({ number, who, why }) => [number, who, why]).slice(0, 2), [
    [1, "w", "y"],
    [2, "w", "y"],
  ]);
  documents.forEach((wanted, number) => {
    const found = documentAfter(document, history, number);
    assert.ok("document" in found);
    assert.equal(digestOf(found.document), digestOf(wanted));
  });
});

test("the history is the same after catching up by entries, by snapshot, or from disk", () => {
  const log = grow(newLog(), 40);
  const lagging = grow(newLog(), 10);
  const entries = extendLog(lagging, catchUpFor(log, lagging.position));
  const whole = extendLog(newLog(), catchUpFor(log, BEHIND));
  assert.ok(typeof entries !== "string" && typeof whole !== "string");
  assert.deepEqual(entries.log.history, log.history);
  assert.deepEqual(whole.log.history, log.history);
  const fromDisk = new DurableLog({ ...JSON.parse(JSON.stringify(snapshotOf(log))), entries: [] });
  assert.deepEqual(grow(fromDisk, 5).history, grow(log, 5).history);
});

test("the history is bounded in number and in length, wherever it was cut before", () => {
  const log = grow(newLog(), 10);
  for (let round = 0; round < 3; round += 1) {
    grow(log, HISTORY_CHANGES / 2);
    const again = new DurableLog({ ...snapshotOf(log), entries: [] });
    assert.ok(log.history.length <= HISTORY_CHANGES);
    assert.deepEqual(grow(again, 60).history, grow(log, 60).history);
  }
  assert.equal(log.history.at(-1)?.number, log.position.index);
  const oldest = log.history[0]?.number ?? 0;
  assert.ok(oldest > 1);
  const beyond = documentAfter(log.document, log.history, oldest - 2);
  assert.match("refused" in beyond ? beyond.refused : "", /does not reach back to change \d+: it begins with/);
});

test("large changes expire earlier, and an oversized one keeps only its name", () => {
  const long = "x".repeat(HISTORY_CHANGE_CHARACTERS / 4);
  const log = grow(newLog(), 40, 1, (index) => [property("x", `${long}${index}`)]);
  const characters = log.history.reduce((sum, change) => sum + change.characters, 0);
  assert.ok(characters <= HISTORY_CHARACTERS, `${characters}`);
  assert.ok(log.history.length >= 3 && log.history.length < 40);
  const third = "x".repeat(Math.ceil(HISTORY_CHANGE_CHARACTERS / 3));
  grow(log, 1, 1, () => ["x", "y", "z"].map((id) => property(id, third)));
  assert.equal(log.history.at(-1)?.patch, undefined);
  const before = documentAfter(log.document, log.history, log.position.index - 1);
  assert.match("refused" in before ? before.refused : "", /too large for the history/);
  assert.ok("document" in documentAfter(log.document, log.history, log.position.index));
});

test("no past document is available without a history", () => {
  const none = documentAfter(emptyCib(), [], 0);
  assert.ok("refused" in none);
});

const AGENT = "root@n1 (for the agent of db on n1)";

test("changes of agents are folded, and push no other change out", () => {
  const log = newLog();
  const around = new Map<number, string[]>();
  for (let round = 0; round < HISTORY_CHANGES; round += 1) {
    const before = digestOf(log.document);
    around.set(grow(log, 1).position.index, [before, digestOf(log.document)]);
    grow(log, 5, 1, (index) => [property("stamp", `${index}`)], AGENT);
  }

  const { history, document } = log;
  assert.ok(history.length <= HISTORY_ENTRIES, `${history.length}`);
  assert.deepEqual(
    history.flatMap(({ who, number }) => (who === "w" ? number : [])),
    [...around.keys()],
  );
  for (const number of [1, 7, 3001, 5995]) {
    const found = [number - 1, number].map((one) => documentAfter(document, history, one));
    assert.deepEqual(
      found.map((one) => "document" in one && digestOf(one.document)),
      around.get(number),
    );
  }

  const again = new DurableLog({ ...snapshotOf(log), entries: [] });
  const stamps = (one: DurableLog) => grow(one, 1500, 1, (index) => [property("stamp", `${index}`)], AGENT).history;
  assert.deepEqual(stamps(again), stamps(log));
});

test("long values of an agent push no other change out", () => {
  const long = "x".repeat(HISTORY_CHANGE_CHARACTERS / 10);
  const log = grow(grow(newLog(), 1), 40, 1, (index) => [property("stamp", `${long}${index}`)], AGENT);
  assert.equal(log.history[0]?.who, "w");
});
