// Predicts whether the other nodes lose quorum when the connected node stops, and what that does to their services.
//
// It is for `stop --keep-services`, where the node's own services keep running, unmanaged.

import { membersOf, type NamedNode, startsAlone, survivorsOf } from "../../advice/forecast/survivors.ts";
import { editNodeState, withTransientAttribute } from "../../formats/simulate/status-edit.ts";
import { type Element, withAttributes, withChildren } from "../../kernel/cib/element.ts";
import { propertiesOf } from "../../model/cib/properties.ts";
import { refused } from "../../os/errors.ts";
import { momentNow } from "../../os/time-zone.ts";
import type { StatusReport } from "../../protocol/control/schema.ts";
import type { Connection } from "../connection.ts";
import { isLeftOn, leftRunning } from "../left-running.ts";
import { quorumInputOf, stoppingNodes } from "./departure.ts";

/**
 * Returns warnings if no quorum remains. Nodes that have announced their stop count as gone.
 * @throws SystoleError `quorum-loss` if that is certain and interrupts the services of other nodes, unless `isForced`
 */
export async function checkQuorumLoss(
  connection: Connection,
  report: StatusReport,
  isForced: boolean,
): Promise<readonly string[]> {
  const input = await quorumInputOf(connection, report);
  if (input === undefined) return [];
  const { node, nodes, standing, cib } = input.report;
  const members = membersOf(input.report);
  const onReturn = startsAlone(input, node) ? [] : returnWarnings(cib, node.name);
  if (!standing.quorate || members.length === 1) return onReturn;

  const stopping = stoppingNodes(report).filter(({ id }) => id !== node.id);
  const { nodes: staying, outlook } = survivorsOf(input, node, stopping);
  if (outlook.code === "kept") return [];

  const isCertain = outlook.code !== "unknown";
  const gone = stopping.length === 0 ? node.name : `${node.name} and ${namesOf(stopping)} (also stopping)`;
  const where = staying.length === 0 ? "" : ` on ${namesOf(staying)}`;
  const condition = isCertain ? "" : ", unless autoTieBreaker or a quorum device keeps it";
  const loss = `Without ${gone}, quorum is lost${where} (${outlook.votes} of ${outlook.expectedVotes} votes)${condition}.`;
  // Count the services of the other stopping nodes too: such a node may yet withdraw its announcement.
  const stoppingNames = stopping.map(({ name }) => name);
  const lines = await interruptions(withKeepServices(cib, stoppingNames, false), node.name);

  if (lines.length === 0) return [`${loss} Nothing is started or recovered until it is back.`, ...onReturn];
  const text = `${loss} Services there then stop (no-quorum-policy):`;
  if (isForced || !isCertain) return [[text, ...lines].join("\n"), ...onReturn];

  const absent = nodes.some((entry) => entry.votes > 0 && !members.includes(entry))
    ? "Start the missing nodes first, or run"
    : "First run";
  const remedy = `${absent} "systole maintenance on" to keep all services running. --force stops ${node.name} anyway.`;
  throw refused("quorum-loss", `Not stopped. ${text}`, [...lines.map((line) => line.trim()), remedy]);
}

function namesOf(nodes: readonly NamedNode[]): string {
  return nodes.map(({ name }) => name).join(", ");
}

/**
 * Warns that the services which a node keeps running stop if it returns without quorum: it manages them again when it
 * returns, so no-quorum-policy applies to them.
 */
function returnWarnings(cib: Element, node: string): string[] {
  const { noQuorumPolicy } = propertiesOf(cib, momentNow());
  if (noQuorumPolicy === "freeze" || noQuorumPolicy === "ignore") return [];
  const kept = leftRunning(withKeepServices(cib, [node], true));
  const keepingNodes = kept.map((left) => left.node);
  const unmanaged = leftRunning(withKeepServices(cib, keepingNodes, false));
  if (kept.every((entry) => entry.resources.every((id) => isLeftOn(unmanaged, id, entry.node)))) return [];
  return [
    `A node that returns without quorum stops the services that it has kept (no-quorum-policy), so start the stopped nodes together. To prevent this, run "systole maintenance on" before you stop so many nodes.`,
  ];
}

/**
 * Sets or removes the transient `maintenance` attribute, by which a node announces that it keeps its services running.
 * It is removed rather than set to "false", which would override the node's permanent maintenance.
 */
function withKeepServices(cib: Element, nodes: readonly string[], isKeeping: boolean): Element {
  const without = (part: Element): Element =>
    withChildren(part, part.children.filter(({ attributes }) => attributes["name"] !== "maintenance").map(without));
  const edit = (state: Element) => (isKeeping ? withTransientAttribute(state, "maintenance", "true") : without(state));
  return nodes.reduce((edited, node) => editNodeState(edited, node, edit), cib);
}

/** The stops, demotions and fencing that a loss of quorum would cause, one line each. */
async function interruptions(cib: Element, node: string): Promise<readonly string[]> {
  // Imported on demand, because the scheduler is large.
  const { disruptions } = await import("../change/plan.ts");
  const { plannedLines } = await import("../../formats/simulate/report.ts");
  const kept = withKeepServices(cib, [node], true);
  return plannedLines(disruptions(kept, withAttributes(kept, { "have-quorum": "0" })));
}
