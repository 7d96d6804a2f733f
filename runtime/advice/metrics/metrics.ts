// Renders a node's metrics in the Prometheus text format. Metric names are stable, because alerting rules depend on
// them. Units come last.

import { groupBy } from "../../kernel/objects.ts";
import { momentAt } from "../../model/cib/moment.ts";
import { remoteNodes } from "../../model/cib/remote-nodes.ts";
import type { AvailabilityRecord } from "../../model/records/availability/record.ts";
import { countsAsRunning, isDisabledNode, isLeaf, isRemote } from "../../model/status/kinds.ts";
import { isDegraded, isReporting } from "../../model/status/reports.ts";
import type { Activity, ClusterStatus, NodeStatus, ResourceStatus } from "../../model/status/schema.ts";
import type { Steps } from "../../model/steps.ts";
import { runInSlices } from "../../os/concurrency.ts";
import { localZone } from "../../os/time-zone.ts";
import { releaseVersion } from "../../os/version.ts";
import type { StatusReport } from "../../protocol/control/schema.ts";
import { problemsOf } from "../checks/status.ts";
import { NOT_ASSESSED } from "../forecast/readiness.ts";
import type { Problem } from "../problem.ts";
import { allProofs } from "../standbys/evidence.ts";
import { stepsOfReport } from "../status/status-of-report.ts";
import { availabilityMetrics } from "./availability.ts";
import { type Counts, FENCE_RESULTS, type Histogram, Statistics } from "./statistics.ts";

interface Sample {
  /** Of a histogram: _bucket, _sum, _count. */
  readonly suffix?: string;
  readonly labels?: Readonly<Record<string, string>>;
  readonly value: number | boolean;
}

interface Metric {
  readonly name: string;
  readonly help: string;
  /** Counters and histograms count from the start of the node. */
  readonly type: "gauge" | "counter" | "histogram";
  readonly samples: readonly Sample[];
}

/**
 * Renders all metrics. Without the availability `record`, its metrics have no samples. `assessed` is the last readiness
 * assessment, even if it is outdated.
 */
export function* metricSteps(
  report: StatusReport,
  statistics: Counts = new Statistics(),
  record: AvailabilityRecord = { sinceEpochMs: 0, services: [], incidents: [] },
  assessed = report.readiness,
): Steps<string> {
  const status = yield* stepsOfReport(report);
  return [
    ...nodeMetrics(report),
    ...clusterMetrics(status),
    ...readinessMetrics(status, assessed),
    ...(yield* proofMetrics(report)),
    ...reportMetrics(status),
    ...roleMetrics(status),
    ...availabilityMetrics(record, report),
    ...countedMetrics(report, statistics),
    ...linkMetrics(report),
  ]
    .map(formatMetric)
    .join("");
}

export function formatMetrics(...sources: Parameters<typeof metricSteps>): Promise<string> {
  return runInSlices(metricSteps(...sources));
}

function gauge(name: string, help: string, ...samples: readonly Sample[]): Metric {
  return { name, help, type: "gauge", samples };
}

function counter(name: string, help: string, samples: readonly Sample[]): Metric {
  return { name, help, type: "counter", samples };
}

function nodeMetrics({ cluster, node, longestLagMs, stopping }: StatusReport): Metric[] {
  const labels = { cluster, node: node.name, version: releaseVersion(node.version) };
  return [
    gauge("systole_info", "The name and release of this node.", { labels, value: 1 }),
    gauge("systole_start_time_seconds", "Start time of the node, in seconds since the Unix epoch.", {
      value: node.startedEpochMs / 1_000,
    }),
    gauge("systole_stopping", "1 while the node is stopping.", { value: stopping }),
    gauge("systole_longest_lag_seconds", "Longest event loop lag of the main thread in the last minute.", {
      value: longestLagMs / 1_000,
    }),
  ];
}

/** Remote nodes have metrics of their own, so that the sum of `systole_node_online` is the number of members. */
function remoteMetrics(nodes: readonly NodeStatus[]): Metric[] {
  const wanted = nodes.filter((node) => !isDisabledNode(node));
  const online = wanted.map(({ name: node, kind, state }) => ({ labels: { node, kind }, value: state === "online" }));
  const owners = nodes.flatMap(({ name: node, connection }) =>
    connection?.owner === undefined ? [] : { labels: { node, owner: connection.owner }, value: 1 },
  );
  return [
    gauge(
      "systole_remote_node_online",
      "1 when the remote or guest node is connected. Disabled nodes are left out.",
      ...online,
    ),
    gauge("systole_remote_node_owner", "1 for the member that holds the connection of the node.", ...owners),
  ];
}

function clusterMetrics(status: ClusterStatus): Metric[] {
  const { quorum, nodes, resources, failures, maintenance, problems } = status;
  const members = nodes.filter((node) => !isRemote(node));
  // A node that has left services running is not lost, and will not be fenced.
  const each = (state: string, some = nodes) =>
    some.map(({ name, state: is, leftRunning }) => ({ labels: { node: name }, value: is === state && !leftRunning }));
  const having = (member: "unfenceable" | "diskFreeBelowMiB") =>
    nodes.map((node) => ({ labels: { node: node.name }, value: node[member] !== undefined }));

  return [
    gauge("systole_quorum", "1 when this partition has quorum.", { value: quorum.quorate }),
    gauge("systole_unfenced", "1 when the cluster is in the unfenced mode.", {
      value: status.fencing.unfenced === true,
    }),
    gauge("systole_unfenced_alone", "1 while the unfenced mode runs services here without a majority.", {
      value: quorum.unfenced === true,
    }),
    gauge("systole_votes", "Votes of this partition.", { value: quorum.votes }),
    gauge("systole_expected_votes", "Votes of the whole cluster.", { value: quorum.expectedVotes }),
    gauge("systole_maintenance", "1 while the whole cluster is in maintenance.", { value: maintenance }),
    gauge("systole_planned_work", "1 while planned work is under way, and nothing has failed.", {
      value: status.plannedWork !== undefined,
    }),
    gauge("systole_node_online", "1 when the member is in the cluster.", ...each("online", members)),
    ...remoteMetrics(nodes.filter(isRemote)),
    gauge("systole_node_unclean", "1 when the node is lost and not fenced yet.", ...each("unclean")),
    gauge(
      "systole_node_unfenceable",
      "1 when fencing is enabled and no device can fence the node.",
      ...having("unfenceable"),
    ),
    gauge("systole_node_disk_low", "1 when the state disk of the node is nearly full.", ...having("diskFreeBelowMiB")),
    gauge("systole_resource_running", "On how many nodes the resource runs.", ...counts(resources, countsAsRunning)),
    gauge(
      "systole_resource_unclean",
      "On how many unclean nodes the resource may still run.",
      ...counts(resources, isUnclean),
    ),
    gauge(
      "systole_resource_unknown",
      "On how many remote or guest nodes the state of the resource is unknown.",
      ...counts(resources, ({ unknown }) => unknown === true),
    ),
    gauge(
      "systole_resource_failures",
      "Fail count of the resource on the node; 1000000 bans it from the node.",
      ...failures.map(({ resource, node, count }) => ({ labels: { resource, node }, value: count })),
    ),
    gauge("systole_problems", "Number of problems that systole status reports.", { value: problems.length }),
    ...problemMetrics(problemsOf(status)),
  ];
}

/** `problems`: most severe first. */
function problemMetrics(problems: readonly Problem[]): Metric[] {
  const groups = groupBy(problems, ({ code, level }) => `${code} ${level}`);
  const counts = [...groups.values()].flatMap(([first, ...others]) =>
    first === undefined ? [] : { labels: { code: first.code, level: `${first.level}` }, value: 1 + others.length },
  );

  return [
    gauge("systole_problem_level", "The level of the worst problem: 0 for none, 1 warning, 2 critical.", {
      value: problems[0]?.level ?? 0,
    }),
    gauge(
      "systole_problems_by_code",
      "How many problems of systole status --check have the code and the level.",
      ...counts,
    ),
  ];
}

const VERDICTS = ["survives", "fails", "unknown"] as const;

/**
 * The faults come from `assessed`, the last assessment even if it is outdated. Otherwise each change of the cluster
 * would reset the Prometheus alerts that wait for a fault to last.
 */
function readinessMetrics({ readiness = NOT_ASSESSED }: ClusterStatus, assessed = readiness): Metric[] {
  const samples = (is: string, labels: Sample["labels"] = {}): Sample[] =>
    VERDICTS.map((verdict) => ({ labels: { ...labels, verdict }, value: verdict === is }));
  return [
    gauge(
      "systole_readiness",
      "1 for the current readiness verdict: whether the cluster survives the loss of any one node.",
      ...samples(readiness.verdict),
    ),
    gauge(
      "systole_node_readiness",
      "1 for the current readiness verdict: whether the cluster survives the loss of this node.",
      ...readiness.losses.flatMap(({ node, verdict }) => samples(verdict, { node })),
    ),
    gauge("systole_readiness_faults", "How many faults endanger a failover.", { value: assessed.faults.length }),
    gauge(
      "systole_resource_files_differ",
      "1 if files of the resource differ on the node, and that is not accepted.",
      ...(assessed.evidence?.differences ?? []).map(({ resource, node }) => ({
        labels: { resource, node },
        value: 1,
      })),
    ),
  ];
}

/** The metrics of successful drills. They are read from the CIB, so they remain while the assessment is outdated. */
function* proofMetrics({ cib, epochMs }: StatusReport): Steps<Metric[]> {
  const proofs = yield* allProofs(cib, momentAt(epochMs, localZone));
  const seconds = (member: "epochMs" | "gapMs"): Sample[] =>
    proofs.flatMap(({ resource, node, [member]: valueMs }) =>
      valueMs === undefined ? [] : { labels: { resource, node }, value: valueMs / 1_000 },
    );

  return [
    gauge(
      "systole_resource_proven_time_seconds",
      "When a drill proved the resource on the node.",
      ...seconds("epochMs"),
    ),
    gauge("systole_resource_proven_gap_seconds", "How long it did not answer in that drill.", ...seconds("gapMs")),
  ];
}

/** A resource that a node left running counts in its last role, as in the status, so an upgrade raises no alarm. */
const isUnclean = ({ unclean, leftRunning }: Activity): boolean => unclean === true && !leftRunning;

/** One sample for each primitive, at any depth. */
function counts(resources: readonly ResourceStatus[], isCounted: (activity: Activity) => boolean): Sample[] {
  return resources.flatMap(({ id, kind, activities, members }) => {
    const samples = isLeaf({ kind, members })
      ? [{ labels: { resource: id }, value: activities.filter(isCounted).length }]
      : [];
    return [...samples, ...counts(members, isCounted)];
  });
}

function reportMetrics({ resources }: ClusterStatus): Metric[] {
  const running = runningOnNodes(resources);
  return [
    gauge(
      "systole_resource_degraded",
      "1 when the resource runs on the node, but needs attention.",
      ...running.map(({ labels, activities }) => ({ labels, value: activities.some(isDegraded) })),
    ),
    gauge(
      "systole_resource_figure",
      "A metric from the latest monitor of the resource on the node; its name ends with the unit.",
      ...running.flatMap(({ labels, activities: [first] }) =>
        Object.entries(first?.figures ?? {}).map(([name, value]) => ({ labels: { ...labels, name }, value })),
      ),
    ),
  ];
}

function roleMetrics({ resources }: ClusterStatus): Metric[] {
  const promotable = resources.filter(({ kind }) => kind === "promotable");
  const isPromoted = (activity: Activity): boolean =>
    activity.role === "Promoted" && countsAsRunning(activity) && !activity.failed && activity.pending !== "stopping";
  return [
    gauge(
      "systole_resource_promoted",
      "How many instances of the promotable resource are promoted.",
      ...counts(promotable, isPromoted),
    ),
    gauge(
      "systole_instance_promoted",
      "1 when the instance on the node is promoted, 0 when it is unpromoted.",
      ...runningOnNodes(promotable).map(({ labels, activities }) => ({ labels, value: activities.some(isPromoted) })),
    ),
  ];
}

/** Every fence series exists from the start: Prometheus sees no increase in one that first appears with the value 1. */
function countedMetrics({ nodes, cib }: StatusReport, { fences, fenceDurations, operations }: Counts): Metric[] {
  const fenced = [...nodes, ...remoteNodes(cib).values()].flatMap(({ name: node }) =>
    FENCE_RESULTS.map((result) => ({ labels: { node, result }, value: fences.get(node)?.get(result) ?? 0 })),
  );
  return [
    counter("systole_fences_total", "Fences of the node, by result.", fenced),
    {
      name: "systole_fence_duration_seconds",
      help: "How long fences took, by result.",
      type: "histogram",
      samples: Object.entries(fenceDurations).flatMap(([result, histogram]) => samplesOf(histogram, { result })),
    },
    {
      name: "systole_operation_duration_seconds",
      help: "How long operations took on this node, by agent and operation.",
      type: "histogram",
      samples: [...operations].flatMap(([agent, byOperation]) =>
        [...byOperation].flatMap(([operation, histogram]) => samplesOf(histogram, { agent, operation })),
      ),
    },
  ];
}

function samplesOf({ buckets, count, sumMs }: Histogram, labels: Readonly<Record<string, string>>): Sample[] {
  const bucket = (le: string, value: number): Sample => ({ suffix: "_bucket", labels: { ...labels, le }, value });
  return [
    ...buckets.map((entry) => bucket(`${entry.boundMs / 1_000}`, entry.count)),
    bucket("+Inf", count),
    { suffix: "_sum", labels, value: sumMs / 1_000 },
    { suffix: "_count", labels, value: count },
  ];
}

interface Running {
  readonly labels: { readonly resource: string; readonly node: string };
  /** Several for a unique clone; they share one report, and Prometheus rejects a series that comes twice. */
  readonly activities: readonly Activity[];
}

function runningOnNodes(resources: readonly ResourceStatus[]): Running[] {
  return resources.flatMap(({ id: resource, kind, activities, members }) => {
    const running = kind === "primitive" ? activities.filter(isReporting) : [];
    const entries = [...new Set(running.map(({ node }) => node))].map((node) => ({
      labels: { resource, node },
      activities: running.filter((activity) => activity.node === node),
    }));
    return [...entries, ...runningOnNodes(members)];
  });
}

function linkMetrics({ transport: { peers } }: StatusReport): Metric[] {
  const silences = peers.flatMap(({ name, links }) =>
    links.flatMap(({ address, silenceMs }) =>
      silenceMs === undefined ? [] : [{ labels: { node: name, address }, value: silenceMs / 1_000 }],
    ),
  );
  const counted = (of: "sent" | "received") => peers.map((peer) => ({ labels: { node: peer.name }, value: peer[of] }));
  const dropped = peers.map(({ name, dropped: reasons }) => ({
    labels: { node: name },
    value: Object.values(reasons).reduce((sum, count) => sum + count, 0),
  }));
  return [
    gauge("systole_link_silence_seconds", "Time since the last datagram from the node on this link.", ...silences),
    counter("systole_datagrams_sent_total", "Datagrams sent to the node.", counted("sent")),
    counter("systole_datagrams_received_total", "Datagrams received from the node.", counted("received")),
    counter("systole_datagrams_dropped_total", "Datagrams from the node that were dropped.", dropped),
  ];
}

function formatMetric({ name, help, type, samples }: Metric): string {
  const head = `# HELP ${name} ${help}\n# TYPE ${name} ${type}\n`;
  return `${head}${samples.map(({ suffix = "", labels, value }) => `${name}${suffix}${formatLabels(labels)} ${Number(value)}\n`).join("")}`;
}

function formatLabels(labels: Sample["labels"] = {}): string {
  const pairs = Object.entries(labels).map(([name, value]) => `${name}="${value.replace(/[\\"\n]/g, escaped)}"`);
  return pairs.length === 0 ? "" : `{${pairs.join()}}`;
}

function escaped(character: string): string {
  return character === "\n" ? "\\n" : `\\${character}`;
}
