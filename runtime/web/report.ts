// Writes the HTML report: the console as one self-contained file, with the answers to the queries that its views ask
// first.

import { createHash } from "node:crypto";
import type { Connection } from "../client/connection.ts";
import { type Cluster, connect } from "../client/mod.ts";
import type { ReportTime } from "../client/report/data.ts";
import { withMembers } from "../model/status/kinds.ts";
import type { ResourceStatus } from "../model/status/schema.ts";
import { SystoleError } from "../os/errors.ts";
import { pageHtml, readAsset } from "./assets.ts";
import type { ApiFailure, Snapshot } from "./contract.ts";
import { answerQuery, QUERIES, type QueryName, type QueryParams, type QueryResult } from "./queries/table.ts";
import { AVAILABILITY_DAYS } from "./queries/timeline.ts";
import { readSnapshot } from "./snapshot.ts";

const MAX_EVENT_PAGES = 20;
const MAX_INCIDENTS = 50;
const MAX_DIFFS = 20;
/**
 * Each resource's page takes a run of the scheduler over all resources. This limits the number of pages multiplied by
 * the number of resources.
 */
const RESOURCE_PAGE_BUDGET = 20_000;

const OVERVIEWS = [
  "recentEvents",
  "openIncidents",
  "topology",
  "links",
  "fencingReadiness",
  "whatIf",
  "plugins",
  "pluginVerification",
] as const;

type Answer = { readonly result: unknown } | { readonly failure: ApiFailure };

export interface EmbeddedReport {
  readonly snapshot: Snapshot;
  /** By the JSON of a query's name and parameters. */
  readonly answers: Readonly<Record<string, Answer>>;
  /** All events of the period, which the page searches. */
  readonly history: QueryResult<"events">;
}

export interface HtmlReport {
  readonly html: string;
  /** The nodes that were not online, whose events are missing. */
  readonly silent: readonly string[];
  /** The number of resources that are listed, but have no details. */
  readonly withoutDetails: number;
}

/** Makes the connection read-only, so that the node redacts every response. */
export async function htmlReport(connection: Connection, time: ReportTime): Promise<HtmlReport> {
  await connection.call("look-only", {});
  const cluster = await connect({ connection });
  const snapshot = await readSnapshot(cluster);
  const answers: Record<string, Answer> = {};
  const record = async <Name extends QueryName>(name: Name, params: QueryParams<Name>): Promise<void> => {
    answers[JSON.stringify([name, params])] = await answerOf(answerQuery(cluster, name, params));
  };
  for (const name of OVERVIEWS) await record(name, {});

  const list = await QUERIES.incidents.run(cluster, {});
  const incidents = list.incidents.filter(
    ({ startEpochMs, durationMs = Number.POSITIVE_INFINITY }) =>
      startEpochMs <= time.untilEpochMs && startEpochMs + durationMs >= time.sinceEpochMs,
  );
  answers[JSON.stringify(["incidents", {}])] = { result: { ...list, incidents } };
  for (const { id } of incidents.slice(0, MAX_INCIDENTS)) await record("incident", { id });

  for (const days of AVAILABILITY_DAYS) await record("availability", { days });

  const changes = await QUERIES.changes.run(cluster, {});
  answers[JSON.stringify(["changes", {}])] = { result: changes };
  for (const { number } of changes.slice(0, MAX_DIFFS)) await record("changeDiff", { number });

  const resources = byUrgency(snapshot.status.resources);
  const detailed = resources.slice(0, Math.ceil(RESOURCE_PAGE_BUDGET / resources.length));
  for (const resource of detailed) {
    await record("resource", { id: resource.id });
    if (isDown(resource)) await record("stopCauses", { resource: resource.id });
  }
  return {
    html: pageWith({ snapshot, answers, history: await readHistory(cluster, time) }),
    silent: snapshot.status.nodes
      .filter(({ kind, state }) => kind === "member" && state !== "online")
      .map(({ name }) => name),
    withoutDetails: resources.length - detailed.length,
  };
}

/** A view whose query fails shows the failure, as in the console. Without the node there is no report. */
async function answerOf(result: Promise<unknown>): Promise<Answer> {
  try {
    return { result: await result };
  } catch (error) {
    if (!(error instanceof SystoleError) || error.code === "connection-lost") throw error;
    return { failure: { code: error.code, message: error.message, details: error.details } };
  }
}

function isDown({ members, activities, disabled }: ResourceStatus): boolean {
  return !disabled && (members.length > 0 ? members.some(isDown) : activities.length === 0);
}

/** All resources with their members, the failed and stopped ones first. */
function byUrgency(resources: readonly ResourceStatus[]): ResourceStatus[] {
  const urgency = (resource: ResourceStatus): number => (resource.failed ? 2 : Number(isDown(resource)));
  return resources.flatMap(withMembers).sort((a, b) => urgency(b) - urgency(a));
}

async function readHistory(cluster: Cluster, time: ReportTime): Promise<QueryResult<"events">> {
  let history = await QUERIES.events.run(cluster, { untilEpochMs: time.untilEpochMs });
  for (let pages = 1; pages < MAX_EVENT_PAGES; pages += 1) {
    const untilEpochMs = history.olderEpochMs;
    if (untilEpochMs === undefined || untilEpochMs < time.sinceEpochMs) break;
    const older = await QUERIES.events.run(cluster, { untilEpochMs });
    // Two pages overlap in one millisecond, so keep those events only once.
    history = {
      ...older,
      events: [...history.events.filter(({ epochMs }) => epochMs > untilEpochMs), ...older.events],
    };
  }
  return { ...history, events: history.events.filter(({ epochMs }) => epochMs >= time.sinceEpochMs) };
}

/** The policy allows the two embedded files and nothing else, so the page cannot reach a network. */
function pageWith(report: EmbeddedReport): string {
  const style = readAsset("console.css");
  const script = readAsset("console.js");
  const hash = (text: string): string => `'sha256-${createHash("sha256").update(text).digest("base64")}'`;
  const policy = `default-src 'none'; img-src data:; base-uri 'none'; style-src ${hash(style)}; script-src ${hash(script)}`;
  // Without "<", no text of a user can end the element.
  const data = JSON.stringify(report).replaceAll("<", "\\u003c");
  return pageHtml(
    `<meta http-equiv="Content-Security-Policy" content="${policy}">\n<style>${style}</style>`,
    `<script type="application/json" id="report">${data}</script>\n<script>${script}</script>`,
  );
}
