// Collects a report from a running cluster. The connection is made read-only first, so the node redacts every response.

import type { Element } from "../../kernel/cib/element.ts";
import { HISTORY_ENTRIES } from "../../kernel/cib/history.ts";
import { MAX_EVENTS } from "../../protocol/peer/events.ts";
import type { ClusterEvent } from "../../services/messages.ts";
import type { Connection } from "../connection.ts";
import { healthFindings } from "../diagnostics/doctor.ts";
import { ignoring } from "../errors.ts";
import { describeHistory, type ReportData, type ReportTime } from "./data.ts";

/** Nodes respond within 30 s, or not at all. */
const TIMEOUT_MS = 60_000;
/** Bounds the paging: a cluster in constant trouble has endless events. */
const MAX_EVENT_PAGES = 20;

export async function collectFromCluster(client: Connection, time: ReportTime): Promise<ReportData> {
  const wait = { timeoutMs: TIMEOUT_MS };
  await client.call("look-only", {}, wait);
  const [status, { nodes }, { changes }, health, past] = await Promise.all([
    client.call("status", {}, wait),
    client.call("accounts", {}, wait),
    client.call("cib-history", { limit: HISTORY_ENTRIES }, wait),
    client.call("checkup", {}, wait),
    eventsOf(client, time),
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

/** Pages backwards through the events, because a response holds only the latest MAX_EVENTS. */
async function eventsOf(
  client: Connection,
  { sinceEpochMs, untilEpochMs }: ReportTime,
): Promise<{ readonly events: readonly ClusterEvent[]; readonly silent: ReadonlySet<string> }> {
  let events: readonly ClusterEvent[] = [];
  const silent = new Set<string>();
  for (let until = untilEpochMs, pages = 0; pages < MAX_EVENT_PAGES && until >= sinceEpochMs; pages += 1) {
    const query = { sinceEpochMs, untilEpochMs: until, limit: MAX_EVENTS };
    const response = await client.call("events", query, { timeoutMs: TIMEOUT_MS });
    for (const name of response.silent) silent.add(name);
    events = [...response.events, ...events];
    const [first] = response.events;
    if (first === undefined || response.events.length < MAX_EVENTS) break;
    until = first.epochMs - 1;
  }
  return { events, silent };
}
