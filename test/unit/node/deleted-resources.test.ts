// A node that runs for years keeps nothing in memory for each resource or attribute that it has ever seen.

import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { MarkSet } from "../../../runtime/advice/history/availability/mark-set.ts";
import { Replayer } from "../../../runtime/advice/history/availability/replayer.ts";
import { Witness } from "../../../runtime/advice/history/witness/witness.ts";
import { parseXml } from "../../../runtime/formats/xml.ts";
import { element } from "../../../runtime/kernel/cib/element.ts";
import type { QuorumState } from "../../../runtime/kernel/messages.ts";
import { KnownSecrets } from "../../../runtime/node/diagnostics/known-secrets.ts";
import { ReportPublisher } from "../../../runtime/plugin-host/calls/report-publisher.ts";
import { openStartRecords } from "../../../runtime/plugin-host/calls/started.ts";
import { openLimits } from "../../../runtime/plugin-host/capabilities/limits.ts";
import { openStateStore } from "../../../runtime/plugin-host/capabilities/state.ts";
import type { OperationResult } from "../../../runtime/services/operation.ts";
import { retainedBytes } from "../../property/memory.ts";

const NAMES = 4_000;
/** So long that the names outweigh all noise. */
const NAME_BYTES = 8_000;

const STANDING: QuorumState = {
  view: {
    id: { number: 1, proposer: 1 },
    members: [{ id: 1, incarnation: 1, featureLevel: 6, primaryNumber: 1, seniority: 1 }],
    departures: [],
  },
  coordinator: 1,
  quorate: true,
  primary: true,
  established: true,
  primaryNumber: 1,
  votes: 1,
  expectedVotes: 1,
  reason: "",
  missing: [],
};

function stopResult(id: string, callId: number): OperationResult {
  const keys = { operationKey: "", transitionKey: "" };
  const resource = { id, class: "ocf", type: "dummy" };
  const settings = { intervalMs: 0, timeoutMs: 0, startDelayMs: 0, parameters: {}, meta: {} };
  const operation = { action: "stop", resource, ...keys, ...settings };

  const times = { startedEpochMs: 0, execTimeMs: 0, queueTimeMs: 0 };
  return { operation, node: 1, incarnation: 1, callId, rc: 0, status: "done", reason: "", ...times };
}

/** Calls `use` with ever new names. Fails if half of them stay in memory. */
async function assertForgets(use: (name: string) => void): Promise<void> {
  const before = retainedBytes();
  for (let count = 0; count < NAMES; count += 1) use(randomBytes(NAME_BYTES / 2).toString("hex"));

  // Weak references are cleared between tasks, and finalizers run in a later one.
  for (let turn = 0; turn < 3; turn += 1) {
    await setImmediate();
    retainedBytes();
  }
  const share = (retainedBytes() - before) / (NAMES * NAME_BYTES);
  assert.ok(share < 0.5, `${share.toFixed(2)} of the names are retained`);
  // Keeps the subject alive until here.
  use("last");
}

test("the state store and the start records", async (t) => {
  const directory = mkdtempSync(join(tmpdir(), "systole-deleted-"));
  t.after(() => rmSync(directory, { recursive: true, force: true }));
  const records = openStartRecords(openStateStore(directory));

  await assertForgets((name) => {
    records.mayRun(name);
    records.forget(name);
  });
});

test("the limits of instances", async () => {
  const limits = openLimits(() => {});
  await assertForgets((name) => limits.of("agent", name).count("state"));
});

test("the publisher of reports", async () => {
  let nowMs = 0;
  const publisher = new ReportPublisher({ get: () => undefined, set: () => {} }, () => nowMs);

  await assertForgets((name) => {
    nowMs += 1_000;
    publisher.publish(name, undefined);
    publisher.publish(name, { degraded: "behind" });
    publisher.publish(name, undefined);
  });
});

test("the names of parameters, which may be those of secrets", async () => {
  const store = { cib: element("cib"), history: [] };
  const secrets = new KnownSecrets();
  secrets.track(store);

  await assertForgets((id) => {
    const set = element("instance_attributes", {}, [element("nvpair", { id, name: "rack", value: "1" })]);
    store.cib = element("cib", {}, [element("configuration", {}, [set])]);
    secrets.redact("");
  });
});

test("the witness of availability", async () => {
  const cib = parseXml("<cib><configuration><resources/></configuration><status/></cib>");
  const record = new Replayer(new MarkSet());
  const times = { detectionTimeoutMs: 1_000, startedEpochMs: 0, lastRunEpochMs: 0 };
  const witness = new Witness({ self: 1, name: "n1", nameOf: () => "n1", ...times, record }, cib);
  witness.changed({ cib, standing: STANDING, fencingHistory: [] }, 0);

  let callId = 0;
  await assertForgets((id) => {
    callId += 1;
    witness.result(stopResult(id, callId));
    witness.reconcile(0);
  });
});
