// Incidents from histories that are incomplete, or hard to get from a simulated cluster.
//
// `LOSS` and `RECOVERY` (histories.ts) are the events of a failover: n2 is lost with web, and web starts on n3. `at`
// makes an event, and `statusWith` the present status. Both take the milliseconds since n2 was last heard.

import assert from "node:assert/strict";
import { test } from "node:test";
import { incidentsOf } from "../../../../../runtime/advice/history/incidents/from-events/incidents.ts";
import { incidentsOf as recordedIncidents } from "../../../../../runtime/advice/history/incidents/incidents.ts";
import type { HistoryEvent, Incident } from "../../../../../runtime/advice/history/incidents/types.ts";
import type { ClusterStatus } from "../../../../../runtime/model/status/schema.ts";
import { at, LOSS, RECOVERY, statusWith } from "./histories.ts";

/** The only incident that these events yield. */
function incident(events: readonly HistoryEvent[], status: ClusterStatus): Incident {
  const sorted = events.toSorted((one, other) => one.epochMs - other.epochMs);
  const [found, ...more] = incidentsOf({ events: sorted, sinceEpochMs: 0, status });
  assert.deepEqual(more, []);
  return found ?? assert.fail("no incident");
}

const failedFence = at(5_000, "fence fence-failed", { node: "n2", severity: "error", durationMs: 4_000 });

test("a pending fence is open, a failed one blocks, and an operator's confirmation ends it", () => {
  const pending = incident(LOSS, statusWith(3_000, { isUnclean: true }));
  assert.deepEqual([pending.outcome, pending.downtime], ["recovering", { kind: "ongoing", durationMs: 3_000 }]);
  assert.deepEqual([pending.longestStep?.kind, pending.longestStep?.outcome], ["fence", "pending"]);

  const blocked = incident([...LOSS, failedFence], statusWith(7_200_000, { isUnclean: true }));
  assert.deepEqual([blocked.state, blocked.outcome, blocked.faults[1]?.kind], ["open", "blocked", "fence-failed"]);

  const confirmed = RECOVERY.map((event) => ({ ...event, epochMs: event.epochMs + 7_200_000 }));
  const ended = incident([...LOSS, failedFence, ...confirmed], statusWith(8_000_000, { runsOn: "n3" }));
  assert.deepEqual([ended.outcome, ended.downtime], ["recovered", { kind: "measured", durationMs: 7_201_900 }]);
  assert.equal(ended.longestStep?.kind, "wait");
});

test("a node that returns before it is fenced leaves the downtime unknown, also after a later start", () => {
  const returned = [
    at(9_000, "view node-online", { node: "n2" }),
    at(9_100, "recovery resources-found", { resource: "web" }),
    at(9_100, "recovery recovery-ended"),
    at(900_000, "operation start-done", { node: "n3", resource: "web", durationMs: 10 }),
  ];
  const { outcome, downtime, steps } = incident([...LOSS, failedFence, ...returned], statusWith(1e6, { runsOn: "n3" }));
  assert.deepEqual([outcome, downtime], ["unknown", { kind: "unknown" }]);
  assert.ok(!steps.some(({ kind }) => kind === "start"));
});

test("a coordinator of an older release records the steps, but not what was down", () => {
  const events = [...LOSS, ...RECOVERY].filter(({ kind }) => kind !== "recovery");
  const { outcome, downtime, steps } = incident(events, statusWith(60_000, { runsOn: "n3" }));
  assert.deepEqual([outcome, downtime], ["unknown", { kind: "unknown" }]);
  assert.deepEqual(
    steps.map(({ kind }) => kind),
    ["detection", "fence", "start"],
  );
});

test("without a recorded start, a resource is never called recovered", () => {
  const events = [...LOSS, ...RECOVERY].filter(({ kind }) => kind !== "operation");
  const outcomes = [{ runsOn: "n3" }, { isDisabled: true }, {}].map(
    (now) => incident(events, statusWith(60_000, now)).outcome,
  );
  assert.deepEqual(outcomes, ["unknown", "disabled", "down"]);
});

test("a member whose clock is a minute off changes nothing", () => {
  const status = statusWith(200_000, { runsOn: "n3" });
  for (const offsetMs of [-60_000, 60_000]) {
    const own = LOSS.slice(0, 3).map((event) => ({ ...event, epochMs: event.epochMs + offsetMs, recordedBy: ["n3"] }));
    assert.deepEqual(incident([...LOSS, ...RECOVERY, ...own], status), incident([...LOSS, ...RECOVERY], status));
  }
});

test("the fence of a member is the cause of its departure, and no second fault", () => {
  const events = [
    at(0, "fence fence-begins", { node: "n2", severity: "warning" }),
    at(600, "fence fenced", { node: "n2", durationMs: 600 }),
    at(600, "recovery resources-down", { node: "n2", resource: "web" }),
    at(900, "operation start-done", { node: "n3", resource: "web", durationMs: 298 }),
    at(910, "recovery recovery-ended"),
    ...LOSS.slice(0, 3).map((event) => ({ ...event, epochMs: event.epochMs + 200 })),
  ];
  const { faults, downtime } = incident(events, statusWith(60_000, { runsOn: "n3" }));
  assert.deepEqual(
    [faults.map(({ kind }) => kind), downtime],
    [["node-fenced"], { kind: "measured", durationMs: 700 }],
  );
});

test("the stop after a failed start is part of the recovery; one out of the blue shows that a start is missing", () => {
  const [fenced, , started, ended] = RECOVERY;
  assert.ok(fenced && started && ended);
  const web = { node: "n1", resource: "web", durationMs: 10 };
  const status = statusWith(1e6, { runsOn: "n3" });
  const retry = [
    at(1_650, "operation start-failed", { ...web, severity: "warning" }),
    at(1_700, "operation stop-done", web),
  ];
  assert.equal(incident([...LOSS, fenced, ...retry, started, ended], status).outcome, "recovered");
  const move = [at(900_000, "operation stop-done", web), at(900_100, "operation start-done", web)];
  assert.equal(incident([...LOSS, fenced, ended, ...move], status).outcome, "unknown");
});

test("an operation of another resource that began before the fault is no step", () => {
  const other = at(1_800, "operation start-done", { node: "n1", resource: "other", durationMs: 6_000 });
  const status = statusWith(60_000, { runsOn: "n3" });
  assert.deepEqual(incident([...LOSS, ...RECOVERY, other], status), incident([...LOSS, ...RECOVERY], status));
});

test("a failed monitor does not bound the outage of a resource that was in maintenance", () => {
  const web = { node: "n3", resource: "web", durationMs: 10 };
  const failed = [
    at(1_000, "operation monitor-failed", { ...web, severity: "warning" }),
    at(1_000, "recovery resources-down", web),
  ];
  const { notes } = incident([...failed, ...RECOVERY.slice(1)], statusWith(60_000, { runsOn: "n3" }));
  assert.match(notes.join(), /maintenance/);
});

test("a node that restarts while its fence fails still blocks, and its fence is no second loss", () => {
  const status = statusWith(20_000, { isUnclean: true });
  const nodes = status.nodes.map((node) => ({ ...node, state: "pending" as const, restartedUnclean: true as const }));
  assert.equal(incident([...LOSS, failedFence], { ...status, nodes }).outcome, "blocked");

  const later = [...RECOVERY, ...LOSS.slice(0, 3).map((event) => ({ ...event, epochMs: event.epochMs + 700 }))];
  const events = [...LOSS, failedFence, ...later.map((event) => ({ ...event, epochMs: event.epochMs + 30_000 }))];
  assert.equal(incident(events, statusWith(600_000, { runsOn: "n3" })).outcome, "recovered");
});

test("the time under a coordinator whose events are unavailable is not counted as downtime", () => {
  const web = { node: "n3", resource: "web" };
  const first = [
    at(-60_000, "operation monitor-failed", { ...web, durationMs: 10, severity: "warning" }),
    at(-60_000, "recovery resources-down", { ...web, durationMs: 10 }),
    at(-60_000, "operation stop", web),
    at(-55_000, "standing primary", { node: "n2", recordedBy: ["n3"] }),
  ];
  const status = statusWith(60_000, { runsOn: "n3" });
  const incidents = incidentsOf({ events: [...first, ...LOSS, ...RECOVERY], sinceEpochMs: 0, status });
  assert.deepEqual(
    incidents.map(({ outcome, downtime }) => [outcome, downtime]),
    [
      ["recovered", { kind: "measured", durationMs: 1_900 }],
      ["unknown", { kind: "unknown" }],
    ],
  );
});

test("an incident under an unavailable coordinator is over when its fenced node is a member again", () => {
  const by = (node: string) => ({ recordedBy: [node] });
  const lost = { node: "n4", severity: "warning", ...by("n3") } as const;
  const earlier = [
    at(-15_000, "view departed", { ...lost, durationMs: 1_000 }),
    at(-15_000, "view view", by("n3")),
    at(-14_990, "standing primary", { node: "n2", ...by("n3") }),
    at(-14_980, "fence fence-begins", lost),
    at(-14_500, "fence fenced", lost),
  ];
  const rejoined = [at(-6_000, "view view", by("n4")), at(-5_990, "standing primary", { node: "n2", ...by("n4") })];
  const outcomes = (events: readonly HistoryEvent[]) =>
    incidentsOf({ events, sinceEpochMs: 0, status: statusWith(60_000, { runsOn: "n3" }) }).map((one) => one.outcome);
  assert.deepEqual(outcomes([...earlier, ...rejoined, ...LOSS, ...RECOVERY]), ["recovered", "unknown"]);
  assert.deepEqual(outcomes([...earlier, ...LOSS, ...RECOVERY]), ["unknown"]);
});

test("a record that precedes its departure, as merged histories can, does not enter an earlier incident", () => {
  const early = at(90_000, "recovery resources-down", { node: "n2", resource: "other", severity: "warning" });
  const status = statusWith(100_000, { runsOn: "n3" });
  assert.deepEqual(incident([...LOSS, ...RECOVERY, early], status), incident([...LOSS, ...RECOVERY], status));
});

test("an inherited outage counts although an earlier one of that resource has no recorded end", () => {
  const web = { node: "n3", resource: "web", durationMs: 10 };
  const earlier = [
    at(-60_000, "operation monitor-failed", { ...web, severity: "warning" }),
    at(-60_000, "recovery resources-down", web),
    at(-55_000, "standing primary", { node: "n2" }),
  ];
  const takeover = [
    ...LOSS.map(({ resource: _, ...event }) => event),
    at(1_600, "fence fenced", { node: "n2" }),
    at(5_000, "operation start-done", { ...web, durationMs: 8_000 }),
    at(5_000, "recovery resources-restored", { node: "n3", resource: "web" }),
    at(5_000, "recovery recovery-ended"),
  ];
  const status = statusWith(60_000, { runsOn: "n3" });
  const [last] = incidentsOf({ events: [...earlier, ...takeover], sinceEpochMs: 0, status });
  assert.deepEqual([last?.outcome, last?.downtime], ["recovered", { kind: "at-least", durationMs: 8_000 }]);
});

test("the pause after a failed fence is named as the wait for it", () => {
  const confirmed = RECOVERY.map((event) => ({ ...event, epochMs: event.epochMs + 60_000 }));
  const { longestStep } = incident([...LOSS, failedFence, ...confirmed], statusWith(90_000, { runsOn: "n3" }));
  assert.match(longestStep?.title ?? "", /fence of n2/);
});

test("a monitor that fails after a failed start is not where the downtime begins", () => {
  const web = { node: "n3", resource: "web", durationMs: 10, severity: "warning" } as const;
  const failed = [
    at(500, "operation start-failed", web),
    at(500, "recovery resources-down", web),
    at(1_000, "operation monitor-failed", web),
  ];
  const { notes } = incident([...failed, ...RECOVERY.slice(1)], statusWith(60_000, { runsOn: "n3" }));
  assert.deepEqual(notes, []);
});

test("a node that drops out of a view while the cluster is still forming is not lost", () => {
  const waiting = { node: "n1", severity: "warning" } as const;
  const events = [
    at(0, "view view"),
    at(1, "standing no-quorum", waiting),
    at(300, "view view"),
    at(310, "standing no-quorum", waiting),
    at(400, "view departed", { node: "n2", severity: "warning" }),
    at(400, "view view"),
    at(410, "standing no-quorum", waiting),
    at(500, "view view"),
    at(510, "standing primary", { node: "n1" }),
    at(9_000, "fence fence-begins", { node: "n2", severity: "warning" }),
    at(9_500, "fence fenced", { node: "n2", durationMs: 500 }),
  ];

  const { faults } = incident(events, statusWith(60_000, {}));
  assert.deepEqual(
    faults.map(({ kind }) => kind),
    ["node-fenced"],
  );
});

test("a loss during maintenance is blocked, because nothing fences the node", () => {
  const loss = { kind: "node-lost", node: "n2", epochMs: 1_000, earliestEpochMs: 0, title: "", text: "" };
  const incidents = [{ id: "1", faults: [loss], lastEpochMs: 1_000, unaccounted: ["n2"] }];
  const outcomeWith = (maintenance: boolean) => {
    const status = { ...statusWith(3_000, { isUnclean: true }), fencingHistory: [], maintenance };
    return recordedIncidents({ sinceEpochMs: 0, services: [], incidents }, [], status)[0].outcome;
  };
  assert.deepEqual([false, true].map(outcomeWith), ["recovering", "blocked"]);
});
