// Proposals to add, satisfy or delete constraints.

import { childNamed, childrenNamed, type Element, element } from "../../../../kernel/cib/element.ts";
import type { CibEdit } from "../../../../kernel/messages.ts";
import { unmanages } from "../../../../model/cib/resource-settings.ts";
import { configSection } from "../../../../model/cib/sections.ts";
import { TICKETS } from "../../../../model/cib/status-section.ts";
import { commandLine } from "../../../../model/command-line.ts";
import { clearEdits, moveEdits, onlyNodeOf } from "../../../../model/edits/move.ts";
import { deleteConstraint, stepTo } from "../../../../model/edits/plan.ts";
import { isTrue } from "../../../../model/values/text.ts";
import { referencedIds } from "./neighbours.ts";
import { type Proposal, propose, type RemedySubject } from "./proposal.ts";

/** Moves and clears of one resource are mutually exclusive. */
function asMove(id: string, proposals: readonly Proposal[]): Proposal[] {
  return proposals.map((proposal) => ({ ...proposal, instead: `move ${id}` }));
}

export function prefer({ cib, movable: id, node: { name: to } }: RemedySubject): Proposal[] {
  const text = `prefer ${to} for ${id} with INFINITY`;
  return asMove(id, propose(moveEdits(cib, id, { to }), text, ["resource", "move", id, to]));
}

export function preferPromoted({ cib, movable: id, node: { name: to } }: RemedySubject): Proposal[] {
  const text = `prefer ${to} for the promoted instance of ${id} with INFINITY`;
  const edits = moveEdits(cib, id, { to, promoted: true });
  return asMove(id, propose(edits, text, ["resource", "move", id, to, "--promoted"]));
}

export function ban({ cib, movable: id, node }: RemedySubject, from = node.name): Proposal[] {
  return propose(moveEdits(cib, id, { from }), `ban ${id} from ${from}`, ["resource", "move", id, "--from", from]);
}

/** Bans the resource from its current node. That moves one that is pinned too strongly for a preference. */
export function banCurrentNode(subject: RemedySubject): Proposal[] {
  const { cib, movable, node } = subject;
  const current = onlyNodeOf(cib, movable, false);
  return "refused" in current || current.name === node.name ? [] : asMove(movable, ban(subject, current.name));
}

/** The constraints of one kind that name a neighbour. */
function concerning({ cib, neighbours }: RemedySubject, kind: string): Element[] {
  return childrenNamed(configSection(cib, "constraints"), kind).filter((constraint) => {
    const named = referencedIds(cib, constraint);
    return neighbours.some(({ ids }) => ids.some((id) => named.has(id)));
  });
}

function locationsInTheWay(subject: RemedySubject): Element[] {
  return concerning(subject, "rsc_location").filter(
    ({ attributes: { node, score, "resource-discovery": discovery } }) =>
      node !== subject.node.name || score?.startsWith("-") || discovery === "exclusive",
  );
}

/** The resource of a location that `resource move` has made. */
function movedBy({ attributes: { id = "", rsc } }: Element): string | undefined {
  return /^cli-(ban|prefer)-/.test(id) ? rsc : undefined;
}

export function clearMoves(subject: RemedySubject): Proposal[] {
  const moved = new Set(locationsInTheWay(subject).flatMap((location) => movedBy(location) ?? []));
  return [...moved].flatMap((id) =>
    asMove(id, propose(clearEdits(subject.cib, id), `clear the moves of ${id}`, ["resource", "clear", id])),
  );
}

export function deleteLocations(subject: RemedySubject): Proposal[] {
  return locationsInTheWay(subject).flatMap((location) => (movedBy(location) === undefined ? removal(location) : []));
}

/**
 * Deletes colocations and orders. An order that names an unmanaged resource stays: nothing else keeps the cluster from
 * stopping what that resource runs on.
 */
export function deleteRelations(subject: RemedySubject): Proposal[] {
  const unmanaged = subject.neighbours.filter(({ place }) => hasUnmanagedPart(place.element));
  const orders = concerning(subject, "rsc_order").filter(
    (order) => !unmanaged.some(({ id }) => referencedIds(subject.cib, order).has(id)),
  );
  return [...concerning(subject, "rsc_colocation"), ...orders].map(removal);
}

function hasUnmanagedPart({ attributes: { name, value }, children }: Element): boolean {
  return unmanages(name, value) || children.some(hasUnmanagedPart);
}

function removal(constraint: Element): Proposal {
  const { id = "" } = constraint.attributes;
  const text = `delete the ${constraint.name.replace("rsc_", "")} ${id}`;
  return { edits: [deleteConstraint(constraint)], text, command: commandLine("constraint", "remove", id), deletes: id };
}

export function grantTickets(subject: RemedySubject): Proposal[] {
  const ids = new Set(concerning(subject, "rsc_ticket").flatMap(({ attributes }) => attributes["ticket"] ?? []));
  return [...ids].flatMap((id) => {
    const state = childNamed(childNamed(childNamed(subject.cib, "status"), "tickets"), "ticket_state", id);
    const set = (attributes: Element["attributes"]): CibEdit[] =>
      state === undefined
        ? [{ edit: "put", parent: TICKETS, element: element("ticket_state", { id, ...attributes }) }]
        : [{ edit: "set", path: [...TICKETS, stepTo(state)], attributes }];

    const { granted, standby } = state?.attributes ?? {};
    return [
      ...propose(isTrue(granted) ? [] : set({ granted: "true" }), `grant the ticket ${id} to this site`),
      ...propose(isTrue(standby) ? set({ standby: "false" }) : [], `take the ticket ${id} out of standby`),
    ];
  });
}
