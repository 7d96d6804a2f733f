// Saves the tickets when the last running node stops with `stop --keep-services`, if that node runs an earlier release,
// which keeps tickets only in memory. They are copied into a node attribute, which the node stores with its state
// (model/records/kept-tickets.ts).

import type { Element } from "../../kernel/cib/element.ts";
import { FEATURES } from "../../kernel/release.ts";
import { ticketsOf } from "../../model/edits/ticket.ts";
import { containerBootId } from "../../os/boot-id.ts";
import { SystoleError } from "../../os/errors.ts";
import type { StatusReport } from "../../protocol/control/schema.ts";
import { leftRunning } from "../left-running.ts";
import { type Session, sendRequest } from "../session.ts";

/** Returns a warning for each granted ticket that will be lost. */
export async function keepTickets(session: Session, cib: Element, report: StatusReport): Promise<string[]> {
  const { node, standing } = report;
  const tickets = ticketsOf(cib);
  const isOnlyCopy = node.featureLevel < FEATURES.tickets && (standing?.view.members.length ?? 1) === 1;
  if (!isOnlyCopy || tickets.length === 0 || (await recordTickets(session, cib, report))) return [];

  return tickets
    .filter(({ granted }) => granted)
    .map(
      ({ name }) =>
        `${node.name} runs an older release, and no other node has the ticket ${name}, so it will be lost. Unless the cluster is in maintenance, what needs it stops when ${node.name} returns, until it is granted again.`,
    );
}

/**
 * Copies the tickets into the attribute. False if that fails, or if the node will not store its state: it does so only
 * with quorum and with services that keep running.
 */
async function recordTickets(session: Session, cib: Element, { node, standing }: StatusReport): Promise<boolean> {
  const boot = containerBootId();
  const hasServices = leftRunning(cib).some((left) => left.node === node.name);
  if (node.featureLevel < FEATURES.keptState || standing?.primary !== true || !hasServices || boot === "") return false;

  // Imported on demand, because other stops do not need the module's schemas.
  const { copyTickets, KEPT_TICKETS: name } = await import("../../model/records/kept-tickets.ts");
  const value = copyTickets(cib, node.incarnation, boot);
  try {
    await sendRequest(session, { request: "attribute", node: node.name, name, value, dampeningMs: 0 });
    return true;
  } catch (error) {
    if (!(error instanceof SystoleError)) throw error;
    return false;
  }
}
