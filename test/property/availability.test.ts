// Tests the replay of the availability record, which is a set of marks: observations such as "web is up on n1". What a
// node reads from the record must not depend on when the marks came, or on when it last read them.

import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { MarkSet } from "../../runtime/advice/history/availability/mark-set.ts";
import { Replay } from "../../runtime/advice/history/availability/replay.ts";
import { Replayer } from "../../runtime/advice/history/availability/replayer.ts";
import { DOWN_CAUSES, type Mark } from "../../runtime/model/records/availability/marks.ts";
import { ITEMS_PER_STEP, runToCompletion } from "../../runtime/model/steps.ts";
import { runs } from "../runs.ts";

const NODES = ["n1", "n2", "n3"];
const OPTIONS = { seed: 1, numRuns: runs(1_000) };
/** Marks begin 20 s before midnight, so that they span two days. */
const BEFORE_MIDNIGHT_MS = 86_380_000;

const node = fc.constantFrom(...NODES);
const resource = fc.constantFrom("web", "db");
const observation = fc.oneof(
  { weight: 4, arbitrary: fc.record({ kind: fc.constant("up"), resource, node }) },
  {
    weight: 4,
    arbitrary: fc.record({ kind: fc.constant("down"), resource, node, cause: fc.constantFrom(...DOWN_CAUSES) }),
  },
  {
    weight: 3,
    arbitrary: fc.record({ kind: fc.constant("lost"), node, by: node, isQuorate: fc.constantFrom(true, undefined) }),
  },
  fc.record({ kind: fc.constant("disabled"), resource }),
  fc.record({ kind: fc.constant("joined"), node, by: node }),
  fc.record({ kind: fc.constant("fence"), node, cause: fc.constant("lost") }),
  fc.record({ kind: fc.constant("started"), node, boot: fc.constant(""), isReboot: fc.constant(true) }),
);

/** Marks in the order of their arrival, one each second. Some arrive 1 or 5 s late. */
const history = fc
  .array(fc.tuple(observation, fc.constantFrom(0, 0, 0, 1, 5)), { maxLength: 60, size: "max" })
  .map((all) =>
    all.map(([observed, delaySeconds], seconds) => {
      const epochMs = BEFORE_MIDNIGHT_MS + 1_000 * (seconds - delaySeconds);
      return { ...observed, text: "", epochMs, earliestEpochMs: epochMs - 3_000, overdueEpochMs: epochMs } as Mark;
    }),
  );
const limit = fc.constantFrom(5, 25, 100);

const stateOf = (replayer: Replayer) => [
  replayer.servingInstances,
  replayer.failedServices,
  NODES.map((name) => replayer.lostEpochMs(name)),
];

test("a replay that continues agrees with one from the start", () => {
  const property = fc.property(history, limit, (marks, maxMarks) => {
    const set = new MarkSet(maxMarks);
    const replayer = new Replayer(set);
    for (const mark of marks) {
      set.add([mark]);
      assert.deepEqual(stateOf(replayer), stateOf(new Replayer(set)));
    }
    assert.deepEqual(replayer.record, new Replayer(set).record);
  });
  fc.assert(property, OPTIONS);
});

test("a replay in steps leaves nothing to read, and agrees with one from the start although marks come meanwhile", (t) => {
  const MARKS = 5 * ITEMS_PER_STEP;
  const up = (epochMs: number): Mark => ({
    kind: "up",
    resource: `r${epochMs}`,
    node: "n1",
    epochMs,
    earliestEpochMs: 0,
  });
  const read = t.mock.method(Replay.prototype, "read");

  // During the replay comes no mark, a mark after all others, or a mark before all others.
  for (const meanwhile of [[], [up(MARKS + 1)], [up(0)]]) {
    const set = new MarkSet();
    set.add(Array.from({ length: MARKS }, (_, index) => up(index + 1)));
    const replayer = new Replayer(set);
    read.mock.resetCalls();

    const steps = replayer.readAhead();
    steps.next();
    assert.equal(read.mock.callCount(), ITEMS_PER_STEP);
    assert.equal(replayer.isCurrent, false);

    for (const { epochMs } of set.add(meanwhile)) assert.ok(replayer.serves(`r${epochMs}`, "n1"));
    runToCompletion(steps);
    assert.equal(replayer.isCurrent, true);
    assert.deepEqual(replayer.record, new Replayer(set).record);
  }
});

test("a record that was read does not change with later marks", () => {
  const property = fc.property(history, (marks) => {
    const set = new MarkSet();
    const replayer = new Replayer(set);
    const readings = marks.map((mark) => {
      set.add([mark]);
      return { record: replayer.record, text: JSON.stringify(replayer.record) };
    });
    for (const { record, text } of readings) assert.equal(JSON.stringify(record), text);
  });
  fc.assert(property, OPTIONS);
});

test("order, batches and duplicates change neither the set nor its digest", () => {
  const property = fc.property(history, limit, (marks, maxMarks) => {
    const singly = new MarkSet(maxMarks);
    for (const mark of marks) singly.add([mark]);
    const together = new MarkSet(maxMarks);
    together.add([...marks, ...marks.map((mark) => ({ ...mark }))].reverse());
    const reloaded = new MarkSet(maxMarks);
    reloaded.add(singly.retained.marks);

    for (const copy of [together, reloaded]) {
      assert.deepEqual(copy.retained, singly.retained);
      assert.deepEqual(copy.digest, singly.digest);
    }
  });
  fc.assert(property, OPTIONS);
});

test("a full record stays bounded, and is not replayed for each new mark", (t) => {
  const MAX_MARKS = 200;
  const MARKS = 1_000;
  const read = t.mock.method(Replay.prototype, "read");
  const set = new MarkSet(MAX_MARKS);
  const replayer = new Replayer(set);

  for (let epochMs = 0; epochMs < MARKS; epochMs += 1) {
    set.add([{ kind: "up", resource: "web", node: "n1", epochMs, earliestEpochMs: epochMs }]);
    assert.ok(replayer.serves("web", "n1"));
  }

  assert.ok(set.sorted.length < 1.2 * MAX_MARKS);
  assert.ok(read.mock.callCount() < 12 * MARKS, `${read.mock.callCount()}`);
});
