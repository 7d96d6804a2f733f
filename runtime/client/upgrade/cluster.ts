// Finds whether the cluster can spare the connected node for its upgrade now.

import { problemsOf } from "../../advice/checks/status.ts";
import { fencingRisksOf } from "../../advice/forecast/fencing-readiness.ts";
import type { ProblemCode } from "../../advice/table.ts";
import { commandLine } from "../../model/command-line.ts";
import type { ClusterStatus } from "../../model/status/schema.ts";
import type { StatusReport } from "../../protocol/control/schema.ts";
import { mayRebalance, STICKINESS } from "../cluster/stickiness.ts";
import type { Connection } from "../connection.ts";
import { findingOf } from "../diagnostics/doctor.ts";
import { ignoring } from "../errors.ts";
import { stoppingNodes } from "../nodes/departure.ts";
import { checkQuorumLoss } from "../nodes/quorum-loss.ts";
import { blocker, type UpgradeFinding, warning } from "./types.ts";

const BLOCKING: ReadonlySet<string> = new Set<ProblemCode>([
  "agent-uncallable",
  "fence-failed",
  "no-quorum",
  "node-changing",
  "node-left-running",
  "node-too-old",
  "node-unclean",
  "not-joined",
  "not-primary",
  "resource-blocked",
  "roster-pending",
]);

export function stateFindings(report: StatusReport, status: ClusterStatus): UpgradeFinding[] {
  const findings = problemsOf(status)
    .filter(({ code, isBenign }) => !isBenign || BLOCKING.has(code) || code === "no-failover")
    .map((problem) => {
      const { text, command } = findingOf(problem, report.node.name);
      return (BLOCKING.has(problem.code) ? blocker : warning)(problem.code, text, command);
    });

  for (const { name } of stoppingNodes(report).filter(({ id }) => id !== report.node.id))
    findings.push(blocker("node-stopping", `${name} is stopping. Wait until it is back.`));

  // Not `pendingWork`: an older coordinator never does what only this release plans.
  if (status.transition !== undefined || report.pending?.complete === false || report.pending?.resources.length)
    findings.push(blocker("still-working", "The cluster is still working. Check again when it has finished."));

  const races = fencingRisksOf(report).filter(({ code }) => ["short-head-start", "short-fence-timeout"].includes(code));
  return [...findings, ...races.map(({ code, text }) => warning(code, text))];
}

/** What `stop --keep-services` would refuse, or warn of when it is too late. */
export async function absenceFindings(connection: Connection, report: StatusReport): Promise<UpgradeFinding[]> {
  const tolerated = await checkQuorumLoss(connection, report, false).catch(ignoring("quorum-loss"));
  const findings = tolerated?.map((text) => warning("quorum-loss", text)) ?? [];
  if (tolerated === undefined) {
    const text = `Without ${report.node.name}, the other nodes lose quorum and stop their services. Start any missing node, or keep the cluster in maintenance until the upgrade is done.`;
    findings.push(blocker("quorum-loss", text, commandLine("maintenance", "on")));
  }

  if (mayRebalance(report.cib)) {
    const text = "No default stickiness is set, so services may move when this node returns.";
    findings.push(warning("no-stickiness", text, commandLine("defaults", "set", STICKINESS, "1")));
  }
  return findings;
}
