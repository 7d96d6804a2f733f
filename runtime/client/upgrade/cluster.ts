// Finds whether the cluster can spare the connected node for its upgrade now.

import type { Problem } from "../../advice/problem.ts";
import { problem } from "../../advice/table.ts";
import { commandLine } from "../../model/command-line.ts";
import type { ClusterStatus } from "../../model/status/schema.ts";
import type { StatusReport } from "../../protocol/control/schema.ts";
import { mayRebalance, STICKINESS } from "../cluster/stickiness.ts";
import type { Connection } from "../connection.ts";
import { ignoring } from "../errors.ts";
import { stoppingNodes } from "../nodes/departure.ts";
import { checkQuorumLoss } from "../nodes/quorum-loss.ts";

export function unfinishedWork(report: StatusReport, status: ClusterStatus): Problem[] {
  const problems = stoppingNodes(report)
    .filter(({ id }) => id !== report.node.id)
    .map(({ name }) => problem("peer-stopping", `${name} is stopping. Wait until it is back.`, name));

  // Use only what the coordinator reports. `pendingWork` would add this release's plan, which an older coordinator may
  // never carry out.
  if (status.transition !== undefined || report.pending?.complete === false || report.pending?.resources.length)
    problems.push(problem("still-working", "The cluster is still working. Check again when it has finished."));
  return problems;
}

/** What `stop --keep-services` would refuse, or warn of when it is too late. */
export async function absenceProblems(connection: Connection, report: StatusReport): Promise<Problem[]> {
  const { name } = report.node;
  const tolerated = await checkQuorumLoss(connection, report, false).catch(ignoring("quorum-loss"));
  const problems = tolerated?.map((text) => problem("quorum-loss-tolerated", text, name)) ?? [];
  if (tolerated === undefined) {
    const text = `Without ${name}, the other nodes lose quorum and stop their services. Start any missing node, or keep the cluster in maintenance until the upgrade is done.`;
    problems.push(problem("quorum-loss", text, name, commandLine("maintenance", "on")));
  }

  if (mayRebalance(report.cib)) {
    const text = "No default stickiness is set, so services may move when this node returns.";
    problems.push(problem("no-stickiness", text, undefined, commandLine("defaults", "set", STICKINESS, "1")));
  }
  return problems;
}
