// Cluster health check: collects each member's findings, compares clocks and releases, and adds the problems in the status.

import { childNamed, type Element, element } from "../../kernel/cib/element.ts";
import { configurationAt } from "../../model/cib/configuration.ts";
import { findingsOf, outageFindings } from "../../model/status/check.ts";
import { isRemote } from "../../model/status/kinds.ts";
import { nodeProblems } from "../../model/status/problems/nodes.ts";
import type { Fault, Readiness } from "../../model/status/readiness-schema.ts";
import { degradations, degradationText } from "../../model/status/reports.ts";
import { nodeRisks } from "../../model/status/risks.ts";
import type { ClusterStatus, ResourceStatus } from "../../model/status/schema.ts";
import { settingsWithoutEffect } from "../../model/status/unused.ts";
import { loadConfig } from "../../node/config/config.ts";
import { readKeyFile } from "../../node/config/key.ts";
import { checkMachine } from "../../node/diagnostics/health-check.ts";
import { SystoleError } from "../../os/errors.ts";
import { momentNow } from "../../os/time-zone.ts";
import type { ApiResult, StatusReport } from "../../protocol/control/schema.ts";
import type { Finding } from "../../protocol/peer/health-check.ts";
import { problemsOf } from "../change/agent-check.ts";
import type { Connection } from "../connection.ts";
import { readStatus, withAssessment } from "../read-status.ts";
import { statusOfReport } from "../status-of-report.ts";
import { CHECKUP_TIMEOUT_MS } from "../timeouts.ts";
import { clockFaults } from "../what-if/clocks.ts";
import { mixedBuilds } from "./mixed-builds.ts";

const MAX_NAMED = 10;

type HealthReports = ApiResult<"checkup">["nodes"];

/** A finding, with the node on which to run its command. */
export interface NodeFinding extends Finding {
  readonly node: string;
}

export interface Checkup {
  readonly findings: readonly NodeFinding[];
  readonly readiness?: Readiness | undefined;
  /** What `status --check` reports. Not all of it is a fault: a node may be in standby on purpose. */
  readonly warnings?: readonly string[];
  /** Deprecated parameters in use, each with the command to run. */
  readonly deprecations?: readonly string[];
  /** The settings without effect that are too harmless for a finding. */
  readonly unused?: readonly string[];
}

export async function checkHealth(connection: Connection): Promise<readonly NodeFinding[]> {
  return (await checkup(connection)).findings;
}

export async function checkup(connection: Connection): Promise<Checkup> {
  // First, because it renews the preflight results that the assessment reads.
  const { nodes } = await connection.call("checkup", {}, { timeoutMs: CHECKUP_TIMEOUT_MS });

  await withAssessment(connection, await readStatus(connection, CHECKUP_TIMEOUT_MS));
  const status = await connection.call("status", {}, { timeoutMs: CHECKUP_TIMEOUT_MS });
  const warnings = findingsOf(statusOfReport(status)).map(({ text }) => text);
  const deprecations = await deprecationsIn(connection, status.cib);
  const unused = settingsWithoutEffect(configurationAt(status.cib, momentNow())).filter(
    (text) => !warnings.includes(text),
  );
  return { findings: healthFindings(status, nodes), readiness: status.readiness, warnings, deprecations, unused };
}

/** A configuration that cannot be checked must not hide the findings. */
async function deprecationsIn(connection: Connection, cib: Element): Promise<string[]> {
  const configuration = childNamed(cib, "configuration");
  try {
    const problems = configuration === undefined ? [] : await problemsOf(connection, configuration);
    return problems.filter(({ code }) => code === "deprecated-parameter").map(({ text }) => text);
  } catch (error) {
    if (!(error instanceof SystoleError)) throw error;
    return [`The check for deprecated parameters was skipped: ${error.message}`];
  }
}

export function healthFindings(status: StatusReport, reports: HealthReports): readonly NodeFinding[] {
  const cluster = statusOfReport(status);
  const reported = reports.flatMap((report) => nodeFindings(report, status));
  const risks = nodeRisks(cluster.nodes, cluster.fencing.devices > 0);
  // A node's own finding about its disk is more detailed than the status.
  const located = risks
    .filter((risk) => !reported.some(({ node, topic }) => node === risk.node && topic === risk.topic))
    .map(
      ({ node, topic, text }): NodeFinding =>
        topic === "space"
          ? { node, topic, text, command: "df -h" }
          : { node, topic: "cluster", text, command: "systole fencing" },
    );
  const faults = cluster.readiness?.faults ?? [];
  const covered = [...risks, ...faults, ...reported.filter(({ node }) => node === status.node.name)];
  const others = [
    ...stoppedServices(cluster),
    ...missingFenceDevices(cluster),
    ...cluster.problems.filter((text) => covered.every((finding) => finding.text !== text)),
  ];
  const general = others.map(
    (text): NodeFinding => ({ node: status.node.name, topic: "cluster", text, command: "systole status" }),
  );
  return [
    ...absentNodes(status),
    ...absentRemoteNodes(cluster),
    ...uncleanServices(cluster),
    ...degradedServices(cluster),
    ...mixedBuilds(status, reports),
    ...reported,
    ...located,
    // The clocks have just been measured again, and those of older nodes too.
    ...faults.filter(({ code }) => code !== "clock-skew").map((fault) => faultFinding(fault, status)),
    ...general,
  ];
}

function absentRemoteNodes(cluster: ClusterStatus): NodeFinding[] {
  const absent = new Set(
    cluster.nodes.filter((node) => isRemote(node) && node.state !== "online").map(({ name }) => name),
  );
  return nodeProblems(cluster).flatMap(({ code, node = "", title, cause, fix, command = "systole status" }) => {
    const text = [`${title}.`, cause, fix].filter((part) => part !== undefined).join(" ");
    return absent.has(node) && code !== "unfenceable" ? { node, topic: "cluster", text, command } : [];
  });
}

function faultFinding({ code, node, text, command }: Fault, status: StatusReport): NodeFinding {
  return { node: node ?? status.node.name, topic: code === "clock-skew" ? "clock" : "cluster", text, command };
}

function missingFenceDevices({ fencing, nodes }: ClusterStatus): string[] {
  const names = nodes.filter(({ unfenceable }) => unfenceable !== undefined).map(({ name }) => name);
  if (fencing.devices > 0 || names.length === 0) return [];
  return [
    `No device can fence ${names.join(", ")}: fencing is enabled, but there is no fence device. Add one with "systole fence-device create".`,
  ];
}

/** A cluster with a current assessment has settled, so these are not about to start. An unclean service has a finding that says more. */
function stoppedServices(cluster: ClusterStatus): string[] {
  if (cluster.readiness?.isCurrent !== true || uncleanServices(cluster).length > 0) return [];
  const outages = outageFindings(cluster).map(({ text }) => text);
  return outages.length === 0 ? [] : [`${firstFew(outages, "; ")}. "systole resource why ID" gives the reason.`];
}

function firstFew(items: readonly string[], separator: string): string {
  const rest = items.length > MAX_NAMED ? ` and ${items.length - MAX_NAMED} more` : "";
  return items.slice(0, MAX_NAMED).join(separator) + rest;
}

function uncleanServices({ nodes, resources }: ClusterStatus): NodeFinding[] {
  const idsOn = (node: string, { id, activities, members }: ResourceStatus): string[] => [
    ...(activities.some((activity) => activity.unclean && !activity.leftRunning && activity.node === node) ? [id] : []),
    ...members.flatMap((member) => idsOn(node, member)),
  ];
  return nodes.flatMap(({ name: node }): NodeFinding[] => {
    const ids = resources.flatMap((resource) => idsOn(node, resource));
    const text = `These services are UNCLEAN, and are not recovered until ${node} is fenced: ${firstFew(ids, ", ")}.`;
    return ids.length === 0 ? [] : [{ node, topic: "cluster", text, command: "systole status" }];
  });
}

function degradedServices({ resources }: ClusterStatus): NodeFinding[] {
  return degradations(resources).map((one) => ({
    node: one.node,
    topic: "cluster",
    text: degradationText(one),
    command: "systole status",
  }));
}

function absentNodes({ nodes, standing, transport }: StatusReport): NodeFinding[] {
  const members = standing?.view.members.map(({ id }) => id) ?? [];
  return nodes
    .filter(({ id }) => !members.includes(id))
    .map(({ id, name: node }) => {
      const address = transport.peers.find((peer) => peer.id === id)?.links[0]?.address;
      const port = /:(\d+)$/.exec(address ?? "")?.[1] ?? "7405";
      const text = `This node is not in the cluster. Start Systole there. If it runs, open UDP port ${port} between the nodes.`;
      return { node, topic: "cluster", text, command: "systemctl start systole" };
    });
}

function nodeFindings({ node, answer }: HealthReports[number], status: StatusReport): NodeFinding[] {
  if (answer === undefined) {
    const text = "The node did not respond. It is busy, or its release lacks this command. Run it on that node.";
    return [{ node, topic: "version", text, command: "systole --version" }];
  }

  const { clockAheadMs, findings } = answer;
  return [
    ...findings.map(({ topic, text, command }) => ({ node, topic, text, command })),
    ...clockFaults(node, clockAheadMs, status.node.name).map((fault) => faultFinding(fault, status)),
  ];
}

/** Checks the configuration `file` and this machine while no node runs. `cause` is the error from connecting. */
export async function checkHealthOffline(cause: Error, file: string): Promise<readonly NodeFinding[]> {
  const here = (text: string, command: string): NodeFinding => ({
    node: "this machine",
    topic: "cluster",
    text,
    command,
  });
  try {
    const config = loadConfig(file);
    readKeyFile(config.keyFile);
    const findings = await checkMachine(config, element("cib"));
    const node = config.self.name;
    return [{ ...here(cause.message, "systemctl start systole"), node }, ...findings.map((one) => ({ node, ...one }))];
  } catch (problem) {
    if (!(problem instanceof SystoleError)) throw problem;
    return [here(problem.message, `systole node --check ${file}`)];
  }
}
