// Cluster health check: collects each member's findings, compares clocks and releases, and adds the problems in the
// status.

import { isKnownToRun } from "../../advice/checks/cluster.ts";
import {
  type Finding as ConfigurationFinding,
  configurationFindings,
  UNPLACED,
} from "../../advice/checks/configuration/list.ts";
import { settingsWithoutEffect } from "../../advice/checks/configuration/unused.ts";
import { mixedBuilds } from "../../advice/checks/mixed-builds.ts";
import { problemsOf } from "../../advice/checks/status.ts";
import { clockFaults } from "../../advice/forecast/clocks.ts";
import { fencingRisksOf } from "../../advice/forecast/fencing-readiness.ts";
import { vetoesIn } from "../../advice/standbys/vetoes.ts";
import { findingsOf } from "../../advice/status/check.ts";
import { statusOfReport } from "../../advice/status/status-of-report.ts";
import { type ProblemCode, problem as problemOf } from "../../advice/table.ts";
import { childNamed, type Element, element } from "../../kernel/cib/element.ts";
import { FEATURES } from "../../kernel/release.ts";
import { configurationAt } from "../../model/cib/configuration.ts";
import type { Problem } from "../../model/status/problem-schema.ts";
import type { Readiness } from "../../model/status/readiness-schema.ts";
import type { Problem as ConfigurationProblem } from "../../model/validate/problem.ts";
import { loadConfig } from "../../node/config/config.ts";
import { readKeyFile } from "../../node/config/key.ts";
import { checkMachine } from "../../node/diagnostics/health-check.ts";
import { SystoleError } from "../../os/errors.ts";
import { momentNow } from "../../os/time-zone.ts";
import type { ApiResult, StatusReport } from "../../protocol/control/schema.ts";
import type { Finding } from "../../protocol/peer/health-check.ts";
import { problemsOf as agentProblems } from "../change/agent-check.ts";
import { placedText } from "../change/configuration-warnings.ts";
import type { Connection } from "../connection.ts";
import { readStatus, withAssessment } from "../read-status.ts";
import { CHECKUP_TIMEOUT_MS } from "../timeouts.ts";

const ABSENCES: ReadonlySet<string> = new Set<ProblemCode>(["node-offline", "node-left-running"]);
const OUTAGES: ReadonlySet<string> = new Set<ProblemCode>([
  "resource-failed",
  "resource-stopped",
  "resources-waiting",
  "resources-unprobed",
  "no-primary",
]);

/** Findings of the configuration that the health check has in other words, or that concern only a file. */
const REPORTED_OTHERWISE: ReadonlySet<string> = new Set<ConfigurationFinding["code"]>([
  "constraint-enforced",
  "deprecated-parameter",
  "missing-section",
  "no-fence-device",
  "two-nodes",
  "unknown-secret",
  "unused-capacity",
]);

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
  /** Outages that fencing does not cover, and delays or timeouts that are too short for a device. */
  readonly fencingRisks?: readonly string[];
  /** The other findings of the configuration, of which `config plan` would warn. */
  readonly mistakes?: readonly string[];
}

export async function checkHealth(connection: Connection): Promise<readonly NodeFinding[]> {
  return (await checkup(connection)).findings;
}

export async function checkup(connection: Connection): Promise<Checkup> {
  // First, because it renews the preflight results that the assessment reads.
  const params = (connection.hello.featureLevel ?? 0) >= FEATURES.strayChecks ? { asksScripts: true } : {};
  const { nodes } = await connection.call("checkup", params, { timeoutMs: CHECKUP_TIMEOUT_MS });

  await withAssessment(connection, await readStatus(connection, CHECKUP_TIMEOUT_MS));
  const status = await connection.call("status", {}, { timeoutMs: CHECKUP_TIMEOUT_MS });
  const warnings = findingsOf(statusOfReport(status)).map(({ text }) => text);
  const unused = settingsWithoutEffect(configurationAt(status.cib, momentNow())).filter(
    (text) => !warnings.includes(text),
  );
  const fencingRisks = fencingRisksOf(status).map(({ text }) => text);

  const findings = healthFindings(status, nodes);
  const problems = await configurationProblems(connection, status.cib);
  const deprecations = problems.filter(({ code }) => code === "deprecated-parameter").map(({ text }) => text);

  const reported = [...findings.map(({ text }) => text), ...warnings, ...unused].join("\n");
  const mistakes = problems
    .filter(({ code, text }) => !REPORTED_OTHERWISE.has(code) && !reported.includes(text))
    .map((problem) => placedText(problem, ({ id, element: name, text }) => `${id ?? name}: ${text}`));
  return { findings, readiness: status.readiness, warnings, deprecations, unused, fencingRisks, mistakes };
}

/** Agents that cannot be checked must not hide the other findings. */
async function configurationProblems(connection: Connection, cib: Element): Promise<ConfigurationProblem<string>[]> {
  const configuration = childNamed(cib, "configuration");
  if (configuration === undefined) return [];

  const ofAgents = await agentProblems(connection, configuration).catch((error: unknown) => {
    if (!(error instanceof SystoleError)) throw error;
    const text = `The check of agents and parameters was skipped: ${error.message}`;
    return [{ severity: "warning", code: error.code, ...UNPLACED, text } as const];
  });
  return [...(await configurationFindings(cib, momentNow())), ...ofAgents];
}

export function healthFindings(status: StatusReport, reports: HealthReports): readonly NodeFinding[] {
  const derived = statusOfReport(status);
  const absent = absentNodes(status).filter(({ node }) => !isKnownToRun(derived, { name: node }));
  const reported = reports.flatMap((report) => nodeFindings(report, status));

  // The checks of the machines are more recent than the status, and say more.
  const isCovered = ({ code, node, topic, message }: Problem): boolean =>
    topic === "clock" ||
    (ABSENCES.has(code) && absent.some((finding) => finding.node === node)) ||
    reported.some((finding) => finding.text === message || (finding.node === node && finding.topic === topic));
  // Before the assessment is current, the cluster has not settled, and a service may be about to start.
  const isSettled = status.readiness?.isCurrent === true;
  const unconfirmed = status.readiness?.unconfirmed?.map((fault) => problemOf("failover-at-risk", fault)) ?? [];
  const faults = [...problemsOf(derived), ...unconfirmed]
    .filter((problem) => !problem.isBenign && !isCovered(problem) && (isSettled || !OUTAGES.has(problem.code)))
    .map((problem) => findingOf(problem, status.node.name));

  // An operator who asks need not wait until a veto is standing.
  const vetoes = vetoesIn(status.cib)
    .map(({ fault: { node, text, command } }): NodeFinding => ({ node, topic: "cluster", text, command }))
    .filter(({ command }) => !faults.some((fault) => fault.command === command));

  return [...absent, ...mixedBuilds(status, reports), ...reported, ...faults, ...vetoes];
}

export function findingOf(problem: Problem, localNode: string): NodeFinding {
  const { node = localNode, topic = "cluster", title, cause, fix, message, command = "systole status" } = problem;
  const text = message ?? [`${title}.`, cause, fix].filter((part) => part !== undefined).join(" ");
  return { node, topic, text, command };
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
    ...clockFaults(node, clockAheadMs, status.node.name).map(
      ({ text, command }): NodeFinding => ({ node, topic: "clock", text, command }),
    ),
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
