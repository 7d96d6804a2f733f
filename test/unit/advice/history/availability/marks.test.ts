// The set of marks, and what is read from it in cases that the simulated clusters do not produce.
//
// A mark is one observation in the availability record, such as "db is up on n1". The helpers take times in seconds.
// Unless a test says otherwise, a mark is about db on n1.

import assert from "node:assert/strict";
import { test } from "node:test";
import { MarkSet } from "../../../../../runtime/advice/history/availability/mark-set.ts";
import { Replayer } from "../../../../../runtime/advice/history/availability/replayer.ts";
import { availabilityOf } from "../../../../../runtime/advice/history/availability/totals.ts";
import type { Mark, MarkOf } from "../../../../../runtime/model/records/availability/marks.ts";

/** An event that was noticed at `seconds`, and may have happened as early as `earliest`. */
const at = (seconds: number, earliest = seconds) => ({ epochMs: seconds * 1_000, earliestEpochMs: earliest * 1_000 });
const db = { resource: "db", node: "n1", isPromotable: true } as const;
const up = (seconds: number, more: Partial<MarkOf<"up">> = {}): Mark => ({
  kind: "up",
  ...db,
  ...at(seconds),
  ...more,
});
const down = (cause: MarkOf<"down">["cause"], seconds: number, earliest: number): Mark => ({
  kind: "down",
  ...db,
  cause,
  text: "",
  ...at(seconds, earliest),
});
/** The node `by` has noticed the loss of `node`. */
const lost = (node: string, by: string, seconds: number): Mark => ({
  kind: "lost",
  node,
  by,
  text: "",
  isQuorate: true,
  overdueEpochMs: (seconds + 10) * 1_000,
  ...at(seconds, seconds - 1),
});

function recordOf(...marks: readonly Mark[]) {
  const set = new MarkSet();
  set.add(marks);
  return new Replayer(set).record;
}

/** For each incident, the kinds of its faults. */
const causesOf = ({ incidents }: ReturnType<typeof recordOf>) =>
  incidents.map(({ faults }) => faults.map(({ kind }) => kind).join("+"));

test("planned and unplanned downtime are summed apart, within the period", () => {
  const record = recordOf(up(0), down("requested", 101, 100), up(110), down("failed", 510, 500), up(520));
  const [whole] = availabilityOf(record, { sinceEpochMs: 0, untilEpochMs: 1_000_000 });
  assert.deepEqual(whole?.planned, { minMs: 9_000, maxMs: 10_000, outages: 1 });
  assert.deepEqual(whole?.unplanned, { minMs: 10_000, maxMs: 20_000, outages: 1 });
  assert.deepEqual([whole?.availability, whole?.state], [{ min: 0.98, max: 0.99 }, "up"]);

  const [part] = availabilityOf(record, { sinceEpochMs: 505_000, untilEpochMs: 515_000 });
  assert.deepEqual(
    [part?.planned.outages, part?.unplanned, part?.state],
    [0, { minMs: 5_000, maxMs: 10_000, outages: 1 }, "unplanned"],
  );
});

test("a loss of quorum makes the rest of a move unplanned, but not the downtime of a service that is meant to be down", () => {
  const unplannedMs = (stop: Mark) => {
    const web = { resource: "web", node: "n3" };
    const record = recordOf(up(0), up(0, web), stop, { ...down("no-quorum", 205, 204), ...web }, up(220, web), up(240));
    const totals = availabilityOf(record, { sinceEpochMs: 0, untilEpochMs: 1_000_000 });
    return totals.find(({ id }) => id === "db")?.unplanned.maxMs;
  };

  assert.equal(unplannedMs(down("requested", 201, 200)), 35_000);
  assert.equal(unplannedMs(down("disabled", 201, 200)), 0);
  assert.equal(unplannedMs(down("requested", 11, 10)), 0);
});

test("two faults of a service within one second are two incidents", () => {
  const byRule = { ...down("rule", 10.75, 10.5), triggerEpochMs: 10_400 };
  assert.deepEqual(causesOf(recordOf(up(0), down("failed", 10.125, 10), up(10.25), byRule)), [
    "operation-failed",
    "rule",
  ]);
});

test("commits that hang for a lost replica count from its loss", () => {
  const record = recordOf(up(0), lost("n2", "n1", 100), down("blocked", 112, 102), up(200));
  assert.deepEqual(causesOf(record), ["node-lost+blocked"]);
  assert.equal(record.services[0]?.outages[0]?.lastGoodEpochMs, 99_000);
});

test("a primary that misses its replica before the cluster does makes no second incident", () => {
  const causes = (seconds: number) => causesOf(recordOf(up(0), down("blocked", seconds, 90), lost("n2", "n1", 100)));
  assert.deepEqual(causes(99.5), ["blocked+node-lost"]);
  assert.deepEqual(causes(95), ["blocked", "node-lost"]);
});

test("a new primary that waits for its first replica has the cause of its start", () => {
  const waiting = [up(110), down("blocked", 113, 110), up(120)];
  assert.deepEqual(causesOf(recordOf(...waiting)), []);
  assert.deepEqual(causesOf(recordOf(up(0), down("requested", 101, 100), ...waiting)), []);
  assert.deepEqual(causesOf(recordOf(up(0), down("failed", 10, 9), ...waiting)), ["operation-failed+blocked"]);
  assert.deepEqual(causesOf(recordOf(up(110), down("blocked", 130, 120))), ["blocked"]);
});

test("a node that returns unfenced leaves a possible outage, and does not absorb a later fault", () => {
  const failed: Mark = { kind: "fence", node: "n1", cause: "lost", isFailed: true, text: "", ...at(101, 100) };
  const joined: Mark = { kind: "joined", node: "n1", by: "n2", ...at(130) };
  const record = recordOf(
    up(0),
    lost("n1", "n2", 100),
    failed,
    joined,
    up(131, { isFound: true }),
    down("failed", 140, 138),
    up(141),
    down("rule", 150, 149),
  );
  assert.deepEqual(causesOf(record), ["node-lost+fence-failed", "operation-failed", "rule"]);
  const [first] = availabilityOf(record, { sinceEpochMs: 0, untilEpochMs: 135_000 });
  assert.deepEqual(first?.unplanned, { minMs: 0, maxMs: 32_000, outages: 1 });
});

test("copies are bounded, keep the state at their horizon, and agree whatever they got first", () => {
  const old = up(1, { resource: "old" });
  const marks = [
    old,
    ...Array.from({ length: 200 }, (_, n) => (n % 2 === 0 ? up(n * 9_000) : down("failed", n * 9_000, n * 9_000))),
  ];
  // Two copies with a limit of 10 get overlapping parts, and then exchange what the other lacks.
  const [one, other] = [new MarkSet(10), new MarkSet(10)];
  for (const mark of marks.slice(0, 195)) one.add([mark]);
  other.add(marks.slice(100).reverse());
  one.add(other.beyond(one.digest));
  other.add(one.beyond(other.digest));

  assert.deepEqual(one.retained, other.retained);
  assert.deepEqual([one.retained.marks.length, one.retained.sinceEpochMs], [12, 190 * 9_000_000]);
  assert.deepEqual(one.beyond(other.digest), []);
  assert.ok(new Replayer(one).serves("old", "n1"));
});

test("a partition books no certain downtime for an instance that has kept running", () => {
  const partition = [lost("n1", "n2", 100), lost("n2", "n1", 100.1)];
  const healed: Mark = { kind: "joined", node: "n1", by: "n2", ...at(160) };
  const leastMs = (...marks: Mark[]) => {
    const record = recordOf(up(0), ...partition, healed, ...marks);
    return availabilityOf(record, { sinceEpochMs: 0, untilEpochMs: 200_000 })[0]?.unplanned.minMs;
  };

  for (const node of ["n1", "n2"]) assert.equal(leastMs(up(1, { node: "n2" }), up(161, { node, isFound: true })), 0);

  const takeover = up(130, { node: "n2" });
  assert.equal(leastMs(takeover, up(161, { isFound: true })), 0);
  assert.equal(leastMs(takeover, down("requested", 162, 161)), 0);
  assert.equal(leastMs(takeover, down("no-quorum", 140, 139), down("requested", 162, 161)), 20_000);
  assert.equal(leastMs(takeover), 20_000);
});

test("the symptoms of one fault are one incident, in whichever order they are noticed", () => {
  const failed = (seconds: number, operation = "monitor", node = "n2"): Mark => ({
    kind: "down",
    ...db,
    ...at(seconds),
    node,
    operation,
    cause: "failed",
    text: "",
  });
  const count = (...marks: Mark[]) => recordOf(up(0), ...marks).incidents.length;

  assert.equal(count(down("blocked", 101, 100), up(103), failed(109)), 1, "the primary misses its replica first");
  assert.equal(count(failed(100), failed(120, "start")), 1, "a restart fails after a slow stop");
  assert.equal(count(failed(99.5), lost("n2", "n1", 100)), 1, "a service misses the network first");
  assert.equal(count(lost("n2", "n1", 100), failed(105)), 1, "or later");

  assert.equal(count(failed(90), lost("n2", "n1", 100)), 2);
  assert.equal(count(lost("n2", "n1", 100), failed(105, "monitor", "n3")), 2);
  assert.equal(count(failed(100), failed(120)), 2);
});

test("a dependent's failure joins that of its prerequisite, unless the first to fail had recovered", () => {
  const app = { resource: "app", node: "n2" };
  const appFails = (seconds: number) => ({ ...down("failed", seconds, seconds - 10), ...app, prerequisites: ["db"] });
  const count = (...marks: Mark[]) => recordOf(up(0), up(0, app), down("failed", 100, 90), ...marks).incidents.length;

  assert.deepEqual([count(appFails(108)), count(up(102), appFails(108)), count(appFails(95))], [1, 1, 1]);
  assert.deepEqual([count(up(102), appFails(115)), count(appFails(95), up(96, app)), count(appFails(900))], [2, 2, 2]);
});

test("a failback belongs to the incident of the loss, and the next loss does not", () => {
  const cycle = (seconds: number) => [
    down("rule", seconds, seconds),
    up(seconds + 1, { node: "n2" }),
    { ...down("rule", seconds + 500, seconds + 500), node: "n2", improvedNode: "n1" },
    up(seconds + 501),
  ];
  const { incidents, services } = recordOf(up(0), ...cycle(100), ...cycle(700));

  assert.equal(incidents.length, 2);
  assert.deepEqual(
    services[0]?.outages.map(({ incident }) => incident),
    incidents.flatMap(({ id }) => [id, id]),
  );
});
