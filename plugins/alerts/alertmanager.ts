// Alert sink for Prometheus Alertmanager (API v2), which identifies an alert by its labels.
//
// The labels of a problem are its cluster, the id of the site, its key and its severity. All that can change otherwise
// is an annotation. A warning that becomes critical is therefore a second alert. Both fire until the problem is
// resolved: to end the warning earlier would send an all-clear to those who are told only of warnings.
//
// Alertmanager compares the end of an alert with its own clock. It does not shorten a firing alert to an end that
// still lies ahead, so a resolution from a clock that is fast would be lost. Ends are therefore taken from its clock.

import {
  AgentError,
  defineAlertSink,
  type FetchResult,
  type Heartbeat,
  matchesSchema,
  type ProblemNotice,
  parseJson,
  Secret,
  Type,
} from "systole/sdk";
import { ACCESS_PARAMETERS, cleartextSettings, deliveryResult, requestOptions, targetUrl } from "./shared/http.ts";

const PROBLEM = "SystoleProblem";
const HEARTBEAT = "SystoleHeartbeat";
const SEVERITIES = ["warning", "critical"] as const;

/** An open problem outlasts a site that is dark, and so sends no reminders. */
const PROBLEM_LIFETIME_MS = 365 * 86_400_000;
/** A heartbeat ends when three in a row are missing. */
const HEARTBEAT_LIFETIME_INTERVALS = 3.5;
/** The header Date is rounded down to this. */
const DATE_RESOLUTION_MS = 1_000;

type Labels = Readonly<Record<string, string>>;

const alertList = Type.Array(Type.Object({ labels: Type.Object({ severity: Type.Optional(Type.String()) }) }));

function period(startEpochMs: number, endEpochMs: number) {
  return {
    startsAt: new Date(Math.min(startEpochMs, endEpochMs)).toISOString(),
    endsAt: new Date(endEpochMs).toISOString(),
  };
}

/** The server's time, or this node's if the response does not have it. */
function serverEpochMs({ headers }: FetchResult): number {
  return Date.parse(headers["date"] ?? "") || Date.now();
}

function problemAlert(problem: ProblemNotice, labels: Labels, endEpochMs: number) {
  const { title, text, code, node, resource, command, sinceEpochMs } = problem;
  const annotations = { summary: title, description: text, code, node, resource, command };
  return { labels, annotations, ...period(sinceEpochMs, endEpochMs) };
}

/**
 * The severities with which a problem fires, or all if the server does not tell. The end of an alert that has never
 * fired would be an all-clear of its own.
 */
function firingSeverities({ status, text }: FetchResult): readonly string[] {
  const alerts = parseJson(text);
  if (status !== 200 || !matchesSchema(alertList, alerts)) return SEVERITIES;
  return alerts.flatMap(({ labels }) => labels.severity ?? []);
}

function resolvedAlerts(problem: ProblemNotice, identity: Labels, listing: FetchResult) {
  const endEpochMs = Math.min(problem.epochMs, serverEpochMs(listing));
  // A server that has restarted lists nothing, but remembers whom it has notified.
  const severities = new Set([...firingSeverities(listing), problem.severity]);
  return [...severities].map((severity) => problemAlert(problem, { ...identity, severity }, endEpochMs));
}

function heartbeatAlert({ intervalMs }: Heartbeat, identity: Labels, nowEpochMs: number) {
  const summary = `The heartbeat of ${identity["cluster"]}`;
  const description = "This alert fires while the cluster is alive and quorate. If it ends, check the site.";
  const endEpochMs = nowEpochMs + DATE_RESOLUTION_MS + HEARTBEAT_LIFETIME_INTERVALS * intervalMs;
  return {
    labels: { ...identity, severity: "none" },
    annotations: { summary, description },
    ...period(nowEpochMs, endEpochMs),
  };
}

/** The query for the alerts that have these labels. */
function filterFor(labels: Labels): string {
  const matchers = Object.entries(labels).map(([name, value]) => `${name}=${JSON.stringify(value)}`);
  return matchers.map((matcher) => `filter=${encodeURIComponent(matcher)}`).join("&");
}

export default defineAlertSink({
  name: "alertmanager",
  summary: "Keeps an alert firing in Prometheus Alertmanager for each problem",
  parameters: Type.Object({
    url: Type.Optional(
      Type.String({
        description: "URL of Alertmanager, without /api/v2; by default the value of the recipient",
        pattern: "^https?://",
      }),
    ),
    cluster: Type.Optional(
      Type.String({
        description: "Value of the label cluster; by default the cluster's name",
        minLength: 1,
      }),
    ),
    username: Type.Optional(Type.String({ description: "User for basic authentication" })),
    password: Type.Optional(Secret("Password for basic authentication")),
    ...ACCESS_PARAMETERS,
  }),
  unsafe: cleartextSettings("token", "password"),
  // The URL may end with a slash.
  permissions: {
    net: ["{url}/api/v2/alerts", "{url}api/v2/alerts", "{recipient}/api/v2/alerts", "{recipient}api/v2/alerts"],
  },
  timeouts: { notify: "10s" },
  // Alertmanager keeps its alerts in memory.
  reminders: true,
  async notify(notice, { fetch, params }) {
    const url = `${targetUrl(params.url, notice.recipient).replace(/\/$/, "")}/api/v2/alerts`;
    const cluster = params.cluster ?? notice.cluster;
    if (cluster === undefined)
      throw new AgentError("not-configured", "The cluster has no name: set the instance attribute cluster.");

    const site = { cluster, site_id: notice.siteId };
    const list = (labels: Labels) => fetch(`${url}?${filterFor(labels)}`, requestOptions(params));
    const post = async (alerts: readonly object[]) => {
      const options = requestOptions(params, { "content-type": "application/json" });
      return deliveryResult(await fetch(url, { ...options, method: "POST", body: JSON.stringify(alerts) }));
    };

    if (notice.kind === "heartbeat") {
      const identity = { alertname: HEARTBEAT, ...site };
      return await post([heartbeatAlert(notice, identity, serverEpochMs(await list(identity)))]);
    }

    const identity = { alertname: PROBLEM, ...site, problem: notice.key };
    if (notice.state === "resolved") return await post(resolvedAlerts(notice, identity, await list(identity)));
    const labels = { ...identity, severity: notice.severity };
    return await post([problemAlert(notice, labels, Date.now() + PROBLEM_LIFETIME_MS)]);
  },
});
