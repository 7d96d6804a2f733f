// Metrics of roles, fences and operations, and their cardinality limit.

import assert from "node:assert/strict";
import { test } from "node:test";
import { NOT_ASSESSED } from "../../../runtime/advice/forecast/readiness.ts";
import { formatMetrics } from "../../../runtime/advice/metrics/metrics.ts";
import { BUCKETS_MS, MAX_AGENTS, Statistics } from "../../../runtime/advice/metrics/statistics.ts";
import { parseXml } from "../../../runtime/formats/xml.ts";
import type { Readiness } from "../../../runtime/model/status/readiness-schema.ts";
import type { StatusReport } from "../../../runtime/protocol/control/schema.ts";
import type { FenceRecord } from "../../../runtime/services/fencer/types.ts";

/** The status of a node whose probe of db had this exit code: 0 is running, and 8 is promoted. */
const state = (id: number, rc: number): string =>
  `<node_state id="${id}" uname="n${id}" in_ccm="true" crmd="online" join="member" expected="member"><lrm id="${id}"><lrm_resources>
<lrm_resource id="db"><lrm_rsc_op id="p" operation="monitor" interval="0" call-id="1" rc-code="${rc}" op-status="0"/></lrm_resource></lrm_resources></lrm></node_state>`;

const REPORT: StatusReport = {
  cluster: "shop",
  epochMs: 9_000,
  inFlight: [],
  operations: [],
  fencingHistory: [],
  quorum: { neededVotes: 2, twoNode: false, waitForAll: false, autoTieBreaker: false },
  acceptsLoss: false,
  longestLagMs: 0,
  stateDirectory: "/var/lib/systole",
  stopping: false,
  node: { id: 1, name: "n1", incarnation: 1, pid: 1, startedEpochMs: 1_000, version: "0.1.0", featureLevel: 5 },
  nodes: [1, 2].map((id) => ({ id, name: `n${id}`, votes: 1 })),
  transport: { name: "udp", links: [], peers: [] },
  plugins: { confinement: "sandboxed", held: "", used: [] },
  cib: parseXml(`<cib><configuration><nodes><node id="1" uname="n1"/><node id="2" uname="n2"/></nodes><resources>
<clone id="db-clone"><meta_attributes id="m"><nvpair id="m1" name="promotable" value="true"/></meta_attributes><primitive id="db" class="ocf" provider="systole" type="dummy"/></clone>
<primitive id="web" class="ocf" provider="systole" type="dummy"/></resources></configuration><status>${state(1, 0)}${state(2, 8)}</status></cib>`),
};

const series = (text: string, name: RegExp): string[] => text.split("\n").filter((line) => name.test(line));

test("roles are shown for promotable resources only", async () => {
  assert.deepEqual(series(await formatMetrics(REPORT), /^systole_\w+_promoted/), [
    'systole_resource_promoted{resource="db"} 1',
    'systole_instance_promoted{resource="db",node="n1"} 0',
    'systole_instance_promoted{resource="db",node="n2"} 1',
  ]);
});

test("availability counts the unplanned downtime within each window, between its two bounds", async () => {
  const DAY_MS = 86_400_000;
  const epochMs = 100 * DAY_MS;
  /** An outage from `from` to `to` seconds before now. It is uncertain for `slack` seconds at each end. */
  const outage = (from: number, to: number, slack: number) => ({
    lastGoodEpochMs: epochMs - from * 1_000,
    downEpochMs: epochMs - (from - slack) * 1_000,
    lastDownEpochMs: epochMs - (to + slack) * 1_000,
    endEpochMs: epochMs - to * 1_000,
  });
  // An outage with an incident is unplanned.
  const earlier = { ...outage(500_000, 478_400, 0), incident: "a" };
  const recent = { ...outage(50_000, 28_400, 5_400), incident: "b" };
  const open = { lastGoodEpochMs: epochMs - 60_000, downEpochMs: epochMs - 60_000 };
  const service = { role: "started", sinceEpochMs: 0 } as const;
  const services = [
    { ...service, id: "web", outages: [earlier, recent, open] },
    { ...service, id: "db", outages: [{ ...open, incident: "c" }] },
    { ...service, id: "deleted", outages: [open] },
  ];
  const text = await formatMetrics({ ...REPORT, epochMs }, undefined, { sinceEpochMs: 0, services, incidents: [] });

  assert.deepEqual(series(text, /^systole_service_down\{/), [
    'systole_service_down{resource="web",kind="planned"} 1',
    'systole_service_down{resource="web",kind="unplanned"} 0',
    'systole_service_down{resource="db",kind="planned"} 0',
    'systole_service_down{resource="db",kind="unplanned"} 1',
  ]);
  assert.deepEqual(series(text, /^systole_service_downtime.*"web"/), [
    'systole_service_downtime_seconds{resource="web",window="1d",kind="planned"} 60',
    'systole_service_downtime_seconds{resource="web",window="1d",kind="unplanned"} 21600',
    'systole_service_downtime_seconds{resource="web",window="30d",kind="planned"} 60',
    'systole_service_downtime_seconds{resource="web",window="30d",kind="unplanned"} 43200',
  ]);
  assert.deepEqual(series(text, /^systole_service_availability.*"web"/), [
    'systole_service_availability_ratio{resource="web",window="1d",bound="min"} 0.75',
    'systole_service_availability_ratio{resource="web",window="1d",bound="max"} 0.875',
    `systole_service_availability_ratio{resource="web",window="30d",bound="min"} ${1 - 0.5 / 30}`,
    `systole_service_availability_ratio{resource="web",window="30d",bound="max"} ${1 - 0.375 / 30}`,
  ]);
});

test("a group has metrics of its own, and counts an outage of two members once", async () => {
  const members = ["ip", "app"].map((id) => `<primitive id="${id}" class="ocf" provider="systole" type="dummy"/>`);
  const resources = `<resources><group id="shop">${members.join("")}</group></resources>`;
  const cib = parseXml(`<cib><configuration>${resources}</configuration><status/></cib>`);
  const downSince = (id: string, epochMs: number) => {
    const outages = [{ lastGoodEpochMs: epochMs, downEpochMs: epochMs, incident: "a" }];
    return { id, role: "started", sinceEpochMs: 0, outages } as const;
  };
  const record = { sinceEpochMs: 0, services: [downSince("ip", 90_000), downSince("app", 75_000)], incidents: [] };
  const text = await formatMetrics({ ...REPORT, cib, epochMs: 100_000 }, undefined, record);

  assert.deepEqual(series(text, /^systole_service_downtime.*"1d",kind="unplanned"|^systole_service_.*"shop"/), [
    'systole_service_downtime_seconds{resource="ip",window="1d",kind="unplanned"} 10',
    'systole_service_downtime_seconds{resource="app",window="1d",kind="unplanned"} 25',
  ]);
  assert.deepEqual(series(text, /^systole_group_(?!.*"30d")/), [
    'systole_group_down{group="shop",kind="planned"} 0',
    'systole_group_down{group="shop",kind="unplanned"} 1',
    'systole_group_downtime_seconds{group="shop",window="1d",kind="planned"} 0',
    'systole_group_downtime_seconds{group="shop",window="1d",kind="unplanned"} 25',
    'systole_group_availability_ratio{group="shop",window="1d",bound="min"} 0.75',
    'systole_group_availability_ratio{group="shop",window="1d",bound="max"} 0.75',
  ]);
});

test("each fence since the start is counted once, also after the history has dropped it", async () => {
  const done: FenceRecord = { target: "n2", action: "reboot", state: "done", epochMs: 2_000, durationMs: 700 };
  const fencingHistory: FenceRecord[] = [
    { ...done, epochMs: 500 },
    { ...done, state: "failed" },
    done,
    { ...done, action: "on" },
    { ...done, cause: { code: "confirmed", text: "" } },
    { ...done, state: "pending" },
  ];
  const statistics = new Statistics();
  for (let count = 0; count < 2; count += 1) statistics.addFences(fencingHistory, REPORT.node.startedEpochMs);
  const text = await formatMetrics(REPORT, statistics);
  const values = (name: RegExp) => series(text, name).map((line) => Number(line.split(" ")[1]));
  // One value for each result, first of n1 and then of n2.
  assert.deepEqual(values(/^systole_fences_total/), [0, 0, 0, 1, 1, 1]);
  // The buckets of the histogram, then its sum and its count.
  assert.deepEqual(values(/^systole_fence_duration.*"done"/), [0, 0, 0, 1, 1, 1, 1, 1, 1, 0.7, 1]);
});

test("10,000 resources of as many agents give a bounded number of series", async () => {
  const statistics = new Statistics();
  for (let at = 0; at < 10_000; at += 1) statistics.add({ id: `r${at}`, class: "systemd", type: `u${at}` }, "start", 5);
  const lines = series(await formatMetrics(REPORT, statistics), /^systole_operation_duration/);
  assert.equal(lines.length, (MAX_AGENTS + 1) * (BUCKETS_MS.length + 3));
  assert.equal(
    lines.at(-1),
    `systole_operation_duration_seconds_count{agent="other",operation="start"} ${10_000 - MAX_AGENTS}`,
  );
});

test("a fault still counts between two assessments, while the verdict is unknown", async () => {
  const assessed: Readiness = {
    ...NOT_ASSESSED,
    verdict: "fails",
    isCurrent: true,
    faults: [{ code: "capacity", text: "" }],
  };
  const text = await formatMetrics({ ...REPORT, readiness: NOT_ASSESSED }, undefined, undefined, assessed);

  assert.deepEqual(series(text, /^systole_readiness.* 1$/), [
    'systole_readiness{verdict="unknown"} 1',
    "systole_readiness_faults 1",
  ]);
});
