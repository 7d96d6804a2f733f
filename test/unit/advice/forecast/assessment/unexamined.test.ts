// A fault ends when an examination finds it gone, or when its failover is no longer wanted.
//
// A fault is a problem that the assessment has found. Each test takes a state with a fault, and lists the later states
// in which that fault stays. `settledCluster` (../fixtures.ts) starts a simulated cluster, of three nodes by default.
// `observedSnapshot` is its state with successful device readings and preflight checks, unless a test gives other
// results.

import assert from "node:assert/strict";
import { test } from "node:test";
import { assess } from "../../../../../runtime/advice/forecast/assess.ts";
import type { Snapshot } from "../../../../../runtime/advice/forecast/predict.ts";
import { applyEdits } from "../../../../../runtime/kernel/cib/edits.ts";
import { momentAt } from "../../../../../runtime/model/cib/moment.ts";
import { PLANNED_PREFIX } from "../../../../../runtime/model/records/planned-work.ts";
import { basisOf, resultEdits } from "../../../../../runtime/model/records/proofs.ts";
import { VETOES_ATTRIBUTE } from "../../../../../runtime/model/records/resource-report.ts";
import type { Fault } from "../../../../../runtime/model/status/readiness-schema.ts";
import { runToCompletion } from "../../../../../runtime/model/steps.ts";
import { file, LOCAL, withFiles } from "../../standbys/fixtures.ts";
import {
  clone,
  device,
  location,
  lose,
  observedSnapshot,
  pairs,
  SETTLE_MS,
  type Setup,
  service,
  setAttribute,
  settledCluster,
  snapshotOf,
} from "../fixtures.ts";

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

/** A snapshot in which the nodes have published these lists of the files of db. */
function listed(setup: Partial<Setup>, lists: Parameters<typeof withFiles>[1]): Snapshot {
  const snapshot = observedSnapshot(clusterOf(setup));
  return { ...snapshot, report: { ...snapshot.report, cib: withFiles(snapshot.report.cib, lists) } };
}

/** A snapshot in which the nodes in `results` have read the power state of n1 through the device "power". */
function read(setup: Partial<Setup>, results: Readonly<Record<string, "on" | "unknown">>): Snapshot {
  const snapshot = observedSnapshot(clusterOf(setup));
  const readings = Object.entries(results).map(([from, power]) => ({ from, power, tookMs: 1 }));
  const nodes = [{ name: "n1", devices: [{ id: "power", type: "systole:dummy", readings }] }];
  return { ...snapshot, board: { nodes, readers: ["n1", ...Object.keys(results)], silent: [] } };
}

function faultsOf(snapshot: Snapshot, code: string, knownFaults: readonly Fault[] = []): Fault[] {
  return runToCompletion(assess({ ...snapshot, knownFaults })).faults.filter((fault) => fault.code === code);
}

/** Finds the one fault with this code in `faulty`, and returns the names of the states in which it stays. */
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
    restarting: observedSnapshot(clusterOf(RESTARTING)),
    repaired: observedSnapshot(clusterOf()),
    stopped: observedSnapshot(clusterOf(STOPPED)),
  });
  assert.deepEqual(kept, ["standby", "maintenance", "restarting"]);
});

test("a fence device stays a fault until the node that failed has read it again", () => {
  const kept = keptIn("fence-device", read({}, { n2: "unknown" }), {
    offline: read(OFFLINE, {}),
    restarted: read({}, {}),
    targetOffline: read({ after: (cluster) => lose(cluster, 1) }, {}),
    repaired: read({}, { n2: "on" }),
    repairedInMaintenance: read(MAINTENANCE, { n2: "on" }),
    replaced: read({ devices: device("other") }, {}),
    banned: read({ constraints: location("power", "n2", "-INFINITY") }, {}),
    disabled: read({ properties: { "stonith-enabled": false } }, {}),
    removed: read({ count: 1, constraints: "" }, {}),
  });
  assert.deepEqual(kept, ["offline", "restarted", "targetOffline"]);
});

test("only the node that failed keeps the fault of a device while it is offline", () => {
  const without = (id: number): Partial<Setup> => ({ count: 3, after: (cluster) => lose(cluster, id) });
  const kept = keptIn("fence-device", read({ count: 3 }, { n2: "unknown", n3: "unknown" }), {
    failedOffline: read(without(2), { n3: "on" }),
    withoutQuorum: read(without(3), { n2: "unknown" }),
    otherOffline: read(without(3), { n2: "on" }),
  });
  assert.deepEqual(kept, ["failedOffline", "withoutQuorum"]);
});

test("the arbiter and a clock stay faults until their node has reported again", () => {
  const base = observedSnapshot(clusterOf(), {}, { arbiter: { votes: true, reachable: true, text: "" } });
  const n1 = { node: "n1", fencingProblems: [], clockAheadMs: 0, reachesArbiter: true };
  const told = (n2: { clockAheadMs: number; reachesArbiter?: boolean }): Snapshot => ({
    ...base,
    observations: [n1, { node: "n2", fencingProblems: [], ...n2 }],
  });
  const faulty = told({ clockAheadMs: 5_000, reachesArbiter: false });
  const states = {
    silent: { ...base, observations: [n1] },
    unasked: told({ clockAheadMs: 0 }),
    repaired: told({ clockAheadMs: 0, reachesArbiter: true }),
    withoutArbiter: { ...observedSnapshot(clusterOf()), observations: [n1] },
    removed: { ...observedSnapshot(clusterOf({ count: 1 })), observations: [n1] },
  };
  assert.deepEqual(keptIn("arbiter", faulty, states), ["silent", "unasked"]);
  assert.deepEqual(keptIn("clock-skew", faulty, states), ["silent", "withoutArbiter"]);
});

test("a failed drill stays a fault while its node is offline, unless it is dismissed", () => {
  const healthy = observedSnapshot(clusterOf());
  const moment = momentAt(healthy.report.epochMs);
  const basis = basisOf(healthy.report.cib, ["db"], "n2", moment) ?? assert.fail();
  const record = { id: "db", primitives: ["db"], results: [{ node: "n2", epochMs: 0, basis, failure: "No answer." }] };
  const failed = ({ report, ...rest }: Snapshot): Snapshot => {
    const edited = applyEdits(report.cib, resultEdits(report.cib, record, moment));
    return { ...rest, report: { ...report, cib: edited.ok ? edited.cib : assert.fail() } };
  };

  const offline = { ...healthy, report: snapshotOf(clusterOf(OFFLINE)).report };
  const states = { offline: failed(offline), dismissed: offline, repaired: healthy };
  assert.deepEqual(keptIn("drill-failed", failed(healthy), states), ["offline"]);
});

test("a veto stays a fault until the primary can be asked again, and agrees", () => {
  const replicated = (after: Setup["after"], meta = {}): Snapshot =>
    observedSnapshot(
      clusterOf({
        resources: clone("db", { promotable: true, ...meta }),
        constraints: "",
        after: (cluster) => {
          setAttribute(cluster, 1, "master-db", "1000");
          cluster.run(SETTLE_MS);
          after?.(cluster);
        },
      }),
    );
  const refusing = (isStanding: boolean): Snapshot => {
    const vetoes = JSON.stringify([{ resource: "db", target: "n2", reason: "It lags.", isStanding }]);
    return replicated((cluster) => setAttribute(cluster, 1, VETOES_ATTRIBUTE, vetoes));
  };

  const kept = keptIn("veto", refusing(true), {
    offline: replicated(OFFLINE.after),
    maintenance: replicated((cluster) => setAttribute(cluster, 1, "maintenance", "true")),
    refusedAnew: refusing(false),
    repaired: replicated(undefined),
    stopped: replicated(undefined, { "target-role": "Stopped" }),
  });
  assert.deepEqual(kept, ["offline", "maintenance", "refusedAnew"]);
});

test("a lack of capacity stays a fault while another defect hides it", () => {
  const cpu = (id: string, count: number) => pairs("utilization", `${id}-use`, { cpu: count });
  const sized = (count: number): Partial<Setup> => ({
    resources: service("db", {}, cpu("db", 3)),
    nodes: `<node id="1" uname="n1">${cpu("n1", 4)}</node><node id="2" uname="n2">${cpu("n2", count)}</node>`,
    properties: { "placement-strategy": "utilization" },
  });
  const kept = keptIn("capacity", read(sized(2), { n2: "on" }), {
    offline: read({ ...sized(2), ...OFFLINE }, {}),
    unfenceable: read(sized(2), { n2: "unknown" }),
    repaired: read(sized(4), { n2: "on" }),
    deleted: read({ ...OFFLINE, resources: service("web"), constraints: "" }, {}),
  });
  assert.deepEqual(kept, ["offline", "unfenceable"]);
});

test("a fault with an unknown code stays until every loss is known to be survived", () => {
  const known = [{ code: "later", text: "", command: "" }];
  const states = [observedSnapshot(clusterOf(OFFLINE)), read({}, {}), observedSnapshot(clusterOf())];
  assert.deepEqual(
    states.map((state) => faultsOf(state, "later", known).length),
    [1, 1, 0],
  );
});

test("a full disk is a fault, which stays while its node is offline", () => {
  const full = observedSnapshot(clusterOf({ after: (cluster) => setAttribute(cluster, 2, "#state-disk-low", "10") }));
  const states = { freed: observedSnapshot(clusterOf()), offline: observedSnapshot(clusterOf(OFFLINE)) };
  assert.deepEqual(keptIn("disk-low", full, states), ["offline"]);
});
