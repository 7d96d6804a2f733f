// Collects a report from a running cluster. The connection is made read-only first, so the node redacts every response.

import type { Element } from "../../kernel/cib/element.ts";
import { HISTORY_ENTRIES } from "../../kernel/cib/history.ts";
import type { Connection } from "../connection.ts";
import { healthFindings } from "../diagnostics/doctor.ts";
import { readEventHistory } from "../diagnostics/events.ts";
import { ignoring } from "../errors.ts";
import { describeHistory, type ReportData, type ReportTime } from "./data.ts";

/** Nodes respond within 30 s, or not at all. */
const TIMEOUT_MS = 60_000;

export async function collectFromCluster(client: Connection, time: ReportTime): Promise<ReportData> {
  const wait = { timeoutMs: TIMEOUT_MS };
  await client.call("look-only", {}, wait);
  const [status, { nodes }, { changes }, health, past] = await Promise.all([
    client.call("status", {}, wait),
    client.call("accounts", {}, wait),
    client.call("cib-history", { limit: HISTORY_ENTRIES }, wait),
    client.call("checkup", {}, wait),
    readEventHistory(client, time.sinceEpochMs, time.untilEpochMs),
  ]);

  const given = nodes.flatMap(({ node, files }) => (files === undefined ? [] : [{ node, files }]));
  const responded = given.map(({ node }) => node);
  const silent = status.nodes
    .map(({ name }) => name)
    .filter((name) => !responded.includes(name) || past.silent.has(name));

  return {
    cluster: status.cluster,
    takenEpochMs: status.epochMs,
    cib: status.cib,
    status,
    history: await describeHistory(changes, (number) => documentAt(client, number)),
    events: past.events,
    findings: healthFindings(status, health.nodes),
    nodes: given,
    silent,
  };
}

/** Undefined if the history no longer has it. */
async function documentAt(client: Connection, number: number): Promise<Element | undefined> {
  const request = client.call("cib-document", { number }, { timeoutMs: TIMEOUT_MS });
  return (await request.catch(ignoring("not-found")))?.element;
}
