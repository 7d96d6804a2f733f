// Predicts whether the other nodes lose quorum when the connected node stops, and what that does to their services.

import { editNodeState, withTransientAttribute } from "../../compat/simulate/status-edit.ts";
import { childNamed, type Element, withAttributes } from "../../kernel/cib/element.ts";
import { refused } from "../../os/errors.ts";
import type { StatusReport } from "../../protocol/control/schema.ts";
import type { Connection } from "../connection.ts";
import { queryReport } from "../session.ts";
import { QUERY_TIMEOUT_MS } from "../timeouts.ts";

/**
 * Returns a warning if the other nodes lose quorum.
 * @throws SystoleError `quorum-loss` if that is certain and interrupts their services, unless `isForced`
 */
export async function checkQuorumLoss(connection: Connection, isForced: boolean): Promise<string | undefined> {
  // A node that cannot even report its status must still be stoppable.
  const report = await queryReport(connection).catch(() => undefined);
  if (report?.standing?.quorate !== true) return undefined;
  const { node, nodes, standing, cib } = report;
  const others = nodes.filter(({ id }) => id !== node.id && standing.view.members.some((member) => member.id === id));
  const votes = standing.votes - votesOf(nodes.filter(({ id }) => id === node.id));
  if (others.length === 0 || votes * 2 > standing.expectedVotes) return undefined;
  // The report has neither the quorum settings nor the votes of a quorum device, which are among the expected ones.
  const deviceVotes = Math.max(0, standing.expectedVotes - votesOf(nodes));
  const isCertain = votes === 0 || (votes + deviceVotes) * 2 < standing.expectedVotes;
  if (!isCertain && (await decidesTie(connection, report))) return undefined;

  const names = others.map(({ name }) => name).join(", ");
  const condition = isCertain ? "" : ", unless autoTieBreaker or a quorum device keeps it";
  const loss = `Without ${node.name}, quorum is lost on ${names} (${votes} of ${standing.expectedVotes} votes)${condition}.`;
  const lines = await interruptions(cib, node.name);
  if (lines.length === 0) return `${loss} Nothing is started or recovered until it is back.`;
  const text = `${loss} Services there then stop (no-quorum-policy):`;
  if (isForced || !isCertain) return [text, ...lines].join("\n");
  const absent = votesOf(nodes) > standing.votes ? "Start the missing nodes first, or run" : "First run";
  const remedy = `${absent} "systole maintenance on" to keep all services running. --force stops ${node.name} anyway.`;
  throw refused("quorum-loss", `Not stopped. ${text}`, [...lines.map((line) => line.trim()), remedy]);
}

function votesOf(nodes: StatusReport["nodes"]): number {
  return nodes.reduce((sum, { votes }) => sum + votes, 0);
}

/** Whether an arbiter, or the settings of a two-node cluster, give quorum to half of the votes. */
async function decidesTie(connection: Connection, { arbiter, nodes, cib }: StatusReport): Promise<boolean> {
  if (arbiter?.votes) return true;
  const configuration = childNamed(cib, "configuration");
  if (nodes.length !== 2 || configuration === undefined) return false;
  const checked = await connection
    .call("cib-check", { configuration }, { timeoutMs: QUERY_TIMEOUT_MS })
    .catch(() => undefined);
  return !checked?.problems.some(({ code }) => code === "two-nodes");
}

/** The stops, demotions and fencing that a loss of quorum would cause, one line each. */
async function interruptions(cib: Element, node: string): Promise<readonly string[]> {
  // The scheduler is large.
  const { disruptions } = await import("../change/plan.ts");
  const { plannedLines } = await import("../../compat/simulate/report.ts");
  const kept = editNodeState(cib, node, (state) => withTransientAttribute(state, "maintenance", "true"));
  return plannedLines(disruptions(kept, withAttributes(kept, { "have-quorum": "0" })));
}
