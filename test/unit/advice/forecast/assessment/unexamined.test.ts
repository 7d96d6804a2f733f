// A fault ends when an examination finds it gone, or when its failover is no longer wanted.

import assert from "node:assert/strict";
import { test } from "node:test";
import { assess } from "../../../../../runtime/advice/forecast/assess.ts";
import type { Snapshot } from "../../../../../runtime/advice/forecast/predict.ts";
import { PLANNED_PREFIX } from "../../../../../runtime/model/records/planned-work.ts";
import type { Fault } from "../../../../../runtime/model/status/readiness-schema.ts";
import { runToCompletion } from "../../../../../runtime/model/steps.ts";
import { file, LOCAL, withFiles } from "../../standbys/fixtures.ts";
import { location, lose, observedSnapshot, type Setup, service, setAttribute, settledCluster } from "../fixtures.ts";

const MAIN = file("/etc/main");
const PREFERENCE = location("db", "n1", 100);
const MAINTENANCE: Partial<Setup> = {
  after: (cluster) => setAttribute(cluster, 2, "maintenance", "true"),
};
const OFFLINE: Partial<Setup> = { after: (cluster) => lose(cluster, 2) };
const STANDBY: Partial<Setup> = { after: (cluster) => setAttribute(cluster, 2, "standby", "true") };
const STOPPED = { resources: service("db", { stateless: false, "target-role": "Stopped" }) };
const RESTARTING: Partial<Setup> = {
  ...STOPPED,
  after: (cluster) => setAttribute(cluster, 1, `${PLANNED_PREFIX}db`, `${Number.MAX_SAFE_INTEGER}`),
};
const BANNED = { constraints: PREFERENCE + location("db", "n2", "-INFINITY") };

function clusterOf(setup: Partial<Setup> = {}) {
  return settledCluster({
    count: 2,
    resources: service("db", { stateless: false }),
    constraints: PREFERENCE,
    ...setup,
  });
}

function listed(setup: Partial<Setup>, lists: Parameters<typeof withFiles>[1]): Snapshot {
  const snapshot = observedSnapshot(clusterOf(setup));
  return { ...snapshot, report: { ...snapshot.report, cib: withFiles(snapshot.report.cib, lists) } };
}

function faultsOf(snapshot: Snapshot, code: string, knownFaults: readonly Fault[] = []): Fault[] {
  return runToCompletion(assess({ ...snapshot, knownFaults })).faults.filter((fault) => fault.code === code);
}

/** The names of the states in which the fault of `faulty` stays. */
function keptIn(code: string, faulty: Snapshot, states: Readonly<Record<string, Snapshot>>): string[] {
  const known = faultsOf(faulty, code);
  assert.equal(known.length, 1);
  return Object.entries(states).flatMap(([name, state]) => faultsOf(state, code, known).map(() => name));
}

test("a missing file stays a fault until the files are compared again", () => {
  const n1 = { entries: [MAIN] };
  const missing = { n1, n2: { entries: [{ ...MAIN, state: "missing" as const }] } };
  const kept = keptIn("missing-file", listed({}, missing), {
    unchanged: listed({}, missing),
    maintenance: listed(MAINTENANCE, missing),
    standby: listed(STANDBY, missing),
    offline: listed(OFFLINE, { n1 }),
    unlisted: listed({}, { n1 }),
    restarting: listed(RESTARTING, missing),
    repaired: listed({}, { n1, n2: n1 }),
    repairedInStandby: listed(STANDBY, { n1, n2: n1 }),
    withoutFiles: observedSnapshot(clusterOf()),
    stopped: listed(STOPPED, missing),
    banned: listed(BANNED, { n1 }),
    deleted: observedSnapshot(clusterOf({ resources: service("web"), constraints: "" })),
  });
  assert.deepEqual(kept, ["unchanged", "maintenance", "standby", "offline", "unlisted", "restarting"]);
});

test("local data stays a fault until both nodes have surveyed it", () => {
  const n1 = { data: [LOCAL] };
  const kept = keptIn("local-data", listed({}, { n1, n2: n1 }), {
    offline: listed(OFFLINE, { n1 }),
    restarting: listed(RESTARTING, { n1, n2: n1 }),
    declared: listed({ resources: service("db", { stateless: false, "local-paths": LOCAL.path }) }, { n1, n2: n1 }),
    banned: listed(BANNED, { n1 }),
  });
  assert.deepEqual(kept, ["offline", "restarting"]);
});

test("a failed preflight stays a fault while its node is offline", () => {
  const faulty = observedSnapshot(clusterOf(), { n2: { state: "not-ready", reason: "No program." } });
  const states = { offline: observedSnapshot(clusterOf(OFFLINE)), repaired: observedSnapshot(clusterOf()) };
  assert.deepEqual(keptIn("preflight", faulty, states), ["offline"]);
});

test("a failing failover stays a fault while a standby or maintenance hides it", () => {
  const kept = keptIn("failover-fails", observedSnapshot(clusterOf(OFFLINE)), {
    standby: observedSnapshot(clusterOf(STANDBY)),
    maintenance: observedSnapshot(clusterOf(MAINTENANCE)),
    repaired: observedSnapshot(clusterOf()),
  });
  assert.deepEqual(kept, ["standby", "maintenance"]);
});
