// Predicts whether the other nodes lose quorum when the connected node stops, and what that does to their services.

import { editNodeState, withTransientAttribute } from "../../compat/simulate/status-edit.ts";
import { childNamed, type Element, withAttributes, withChildren } from "../../kernel/cib/element.ts";
import { configurationAt } from "../../model/cib/configuration.ts";
import { momentAt } from "../../model/cib/moment.ts";
import { propertiesIn } from "../../model/cib/properties.ts";
import { noFailoverText } from "../../model/two-nodes.ts";
import { isTrue } from "../../model/values/text.ts";
import { refused } from "../../os/errors.ts";
import { localZone } from "../../os/time-zone.ts";
import type { StatusReport } from "../../protocol/control/schema.ts";
import { nodeState, transientAttribute } from "../../services/attributes/edits.ts";
import { INCARNATION } from "../../services/controller/status/node-states.ts";
import type { Connection } from "../connection.ts";
import { isLeftOn, leftRunning } from "../left-running.ts";
import { QUERY_TIMEOUT_MS } from "../timeouts.ts";

/** The members that have announced their stop, by a transient attribute. */
export function stoppingNodes({ nodes, standing, cib }: StatusReport): StatusReport["nodes"] {
  return nodes.filter(({ id }) => {
    const member = standing?.view.members.find((one) => one.id === id);
    // For a moment, a node that has returned still has the attributes of its previous incarnation.
    const recorded = nodeState(cib, `${id}`)?.attributes[INCARNATION];
    if (member === undefined || Number(recorded ?? member.incarnation) !== member.incarnation) return false;
    const attribute = (name: string) => transientAttribute(cib, `${id}`, name);
    return isTrue(attribute("maintenance")) || Number(attribute("shutdown")) > 0;
  });
}

/**
 * Returns warnings if no quorum remains. Nodes that have announced their stop count as gone.
 * @throws SystoleError `quorum-loss` if that is certain and interrupts the services of other nodes, unless `isForced`
 */
export async function checkQuorumLoss(
  connection: Connection,
  report: StatusReport,
  isForced: boolean,
): Promise<readonly string[]> {
  const { node, nodes, standing, cib } = report;
  if (standing === undefined) return [];
  const others = nodes.filter(({ id }) => id !== node.id && standing.view.members.some((member) => member.id === id));
  const ownVotes = votesOf(nodes.filter(({ id }) => id === node.id));
  const onReturn = ownVotes * 2 > standing.expectedVotes ? [] : returnWarnings(cib, node.name);
  if (!standing.quorate || others.length === 0) return onReturn;
  const stopping = stoppingNodes(report).filter(({ id }) => id !== node.id);
  const votes = Math.max(0, standing.votes - ownVotes - votesOf(stopping));
  if (votes * 2 > standing.expectedVotes) return [];
  // The report has neither the quorum settings nor the votes of a quorum device, which are among the expected ones.
  const deviceVotes = Math.max(0, standing.expectedVotes - votesOf(nodes));
  const isMinority = votes === 0 || (votes + deviceVotes) * 2 < standing.expectedVotes;
  const tie = isMinority ? "lost" : await tieOutcome(connection, report);
  if (tie === "won") return [];
  const isCertain = tie === "lost";

  const staying = others.filter((other) => !stopping.includes(other));
  const gone = stopping.length === 0 ? node.name : `${node.name} and ${namesOf(stopping)} (also stopping)`;
  const where = staying.length === 0 ? "" : ` on ${namesOf(staying)}`;
  const condition = isCertain ? "" : ", unless autoTieBreaker or a quorum device keeps it";
  const loss = `Without ${gone}, quorum is lost${where} (${votes} of ${standing.expectedVotes} votes)${condition}.`;
  // Another node may yet withdraw its announcement, so its services count.
  const lines = await interruptions(
    withKeeping(
      cib,
      stopping.map(({ name }) => name),
      false,
    ),
    node.name,
  );
  if (lines.length === 0) return [`${loss} Nothing is started or recovered until it is back.`, ...onReturn];
  const text = `${loss} Services there then stop (no-quorum-policy):`;
  if (isForced || !isCertain) return [[text, ...lines].join("\n"), ...onReturn];
  const absent = votesOf(nodes) > standing.votes ? "Start the missing nodes first, or run" : "First run";
  const remedy = `${absent} "systole maintenance on" to keep all services running. --force stops ${node.name} anyway.`;
  throw refused("quorum-loss", `Not stopped. ${text}`, [...lines.map((line) => line.trim()), remedy]);
}

function votesOf(nodes: StatusReport["nodes"]): number {
  return nodes.reduce((sum, { votes }) => sum + votes, 0);
}

function namesOf(nodes: StatusReport["nodes"]): string {
  return nodes.map(({ name }) => name).join(", ");
}

/** Whether the other half of the votes keeps quorum. A node reveals its quorum settings only in the `two-nodes` problem. */
async function tieOutcome(connection: Connection, report: StatusReport): Promise<"won" | "lost" | "unknown"> {
  const { arbiter, node, nodes, cib } = report;
  if (arbiter?.votes) return "won";
  const configuration = childNamed(cib, "configuration");
  if (nodes.length !== 2 || configuration === undefined) return "unknown";
  const checked = await connection
    .call("cib-check", { configuration }, { timeoutMs: QUERY_TIMEOUT_MS })
    .catch(() => undefined);
  const text = checked?.problems.find(({ code }) => code === "two-nodes")?.text;
  if (text === undefined) return "won";
  if (text === noFailoverText(true)) return nodes.some(({ id }) => id < node.id) ? "won" : "lost";
  return text === noFailoverText(false) ? "lost" : "unknown";
}

/** A node manages its kept services again when it returns, so no-quorum-policy applies to them. */
function returnWarnings(cib: Element, node: string): string[] {
  const { noQuorumPolicy } = propertiesIn(configurationAt(cib, momentAt(Date.now(), localZone)));
  if (noQuorumPolicy === "freeze" || noQuorumPolicy === "ignore") return [];
  const kept = leftRunning(withKeeping(cib, [node], true));
  const unmanaged = leftRunning(
    withKeeping(
      cib,
      kept.map((one) => one.node),
      false,
    ),
  );
  if (kept.every((one) => one.resources.every((id) => isLeftOn(unmanaged, id, one.node)))) return [];
  return [
    `A node that returns without quorum stops the services that it has kept (no-quorum-policy), so start the stopped nodes together. To prevent this, run "systole maintenance on" before you stop so many nodes.`,
  ];
}

/** Sets or removes the announcement. A value of "false" would override the node's permanent maintenance. */
function withKeeping(cib: Element, nodes: readonly string[], isKeeping: boolean): Element {
  const without = (part: Element): Element =>
    withChildren(part, part.children.filter(({ attributes }) => attributes["name"] !== "maintenance").map(without));
  const edit = (state: Element) => (isKeeping ? withTransientAttribute(state, "maintenance", "true") : without(state));
  return nodes.reduce((edited, node) => editNodeState(edited, node, edit), cib);
}

/** The stops, demotions and fencing that a loss of quorum would cause, one line each. */
async function interruptions(cib: Element, node: string): Promise<readonly string[]> {
  // The scheduler is large.
  const { disruptions } = await import("../change/plan.ts");
  const { plannedLines } = await import("../../compat/simulate/report.ts");
  const kept = withKeeping(cib, [node], true);
  return plannedLines(disruptions(kept, withAttributes(kept, { "have-quorum": "0" })));
}
