// Metrics of roles, fences and operations, and their cardinality limit.

import assert from "node:assert/strict";
import { test } from "node:test";
import { formatMetrics } from "../../../runtime/api/metrics.ts";
import { parseXml } from "../../../runtime/compat/xml.ts";
import { BUCKETS_MS, MAX_AGENTS, Statistics } from "../../../runtime/node/statistics.ts";
import type { StatusReport } from "../../../runtime/protocol/control/schema.ts";
import type { FenceRecord } from "../../../runtime/services/fencer/types.ts";

const state = (id: number, rc: number): string =>
  `<node_state id="${id}" uname="n${id}" in_ccm="true" crmd="online" join="member" expected="member"><lrm id="${id}"><lrm_resources>
<lrm_resource id="db"><lrm_rsc_op id="p" operation="monitor" interval="0" call-id="1" rc-code="${rc}" op-status="0"/></lrm_resource></lrm_resources></lrm></node_state>`;

const REPORT: StatusReport = {
  cluster: "shop",
  epochMs: 9_000,
  inFlight: [],
  operations: [],
  fencingHistory: [],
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
  for (let count = 0; count < 2; count += 1) await formatMetrics({ ...REPORT, fencingHistory }, statistics);
  const text = await formatMetrics(REPORT, statistics);
  const values = (name: RegExp) => series(text, name).map((line) => Number(line.split(" ")[1]));
  assert.deepEqual(values(/^systole_fences_total/), [0, 0, 0, 1, 1, 1]);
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
