// Translates cibadmin's edit of the status section into the changes that the cluster accepts. The cluster maintains
// that section, so an operator can only set transient attributes and tickets, and delete the state of an absent node.

import { diffElements } from "../../kernel/cib/diff.ts";
import { applyEdits } from "../../kernel/cib/edits.ts";
import { childNamed, type Element, element, sameElement } from "../../kernel/cib/element.ts";
import { statusOf, stepOf } from "../../kernel/cib/version.ts";
import type { CibEdit } from "../../kernel/messages.ts";
import { filterChildren } from "../../model/cib/sections.ts";
import { nodeState, nodeStatePath, nodeStates, TICKETS } from "../../model/cib/status-section.ts";
import { isSameState, recordsIn, shownState, statesIn } from "../../model/records/ticket-record.ts";
import { attributeEdit, transientPairs } from "../../services/attributes/edits.ts";
import { callFailed } from "./failures.ts";

export interface AttributeChange {
  readonly node: string;
  readonly nodeId: string;
  readonly name: string;
  /** Null deletes it. */
  readonly value: string | null;
}

export interface StatusChanges {
  /** Changes of transient attributes. They are sent to the attribute service, which would overwrite a direct edit. */
  readonly attributes: readonly AttributeChange[];
  readonly edits: readonly CibEdit[];
}

const refusal = (text: string) => callFailed("insufficientPrivileges", `${text} Nothing was changed.`);

/**
 * Compares the status sections of two CIBs.
 * @throws ToolError for a change that only the cluster may make
 */
export function statusChanges(before: Element, after: Element): StatusChanges {
  if (sameElement(statusOf(before), statusOf(after))) return { attributes: [], edits: [] };
  const unknown = statusOf(after).children.find(
    (child) =>
      child.name !== "tickets" && (child.name !== "node_state" || !nodeState(before, child.attributes["id"] ?? "")),
  );
  if (unknown !== undefined) throw refusal(`Only the cluster adds a <${unknown.name}> to the status section.`);

  const attributes: AttributeChange[] = [];
  const edits = ticketEdits(before, after);
  for (const state of nodeStates(before)) {
    const { id = "", uname: node = id, in_ccm: isMember } = state.attributes;
    const wanted = nodeState(after, id);
    // The state of an absent node is deleted. The coordinator accepts that only if the node is known to run nothing.
    if (wanted === undefined && isMember !== "true") edits.push({ edit: "delete", path: nodeStatePath(id) });
    else {
      requireSameState(node, state, wanted);
      const changed = changedValues(transientPairs(before, id), transientPairs(after, id));
      attributes.push(...changed.map(([name, value]) => ({ node, nodeId: id, name, value })));
    }
  }
  return { attributes, edits };
}

/** The CIB as it will be when the attribute service has written the changes. */
export function withAttributeChanges(cib: Element, changes: readonly AttributeChange[]): Element {
  return changes.reduce((now, { nodeId, name, value }) => {
    const edit = attributeEdit(now, nodeId, name, value);
    const edited = applyEdits(now, edit === undefined ? [] : [edit]);
    return edited.ok ? edited.cib : now;
  }, cib);
}

function requireSameState(node: string, present: Element, wanted: Element | undefined): void {
  const rest = (state: Element): Element => filterChildren(state, ({ name }) => name !== "transient_attributes");
  const changes = wanted && diffElements(rest(present), rest(wanted));
  if (changes === undefined || changes.some(({ operation, path }) => operation === "modify" && path.length === 0))
    throw refusal(
      `Only the cluster records the state of ${node}. To have it probed again, use "crm_resource --refresh --node ${node}". If it is powered off, say so with "stonith_admin --confirm ${node}".`,
    );
  if (changes.length > 0)
    throw refusal(
      `Only the cluster records operations. To clear those of ${node}, use "crm_resource --refresh --node ${node}".`,
    );
}

function changedValues(present: readonly Element[], wanted: readonly Element[]): [string, string | null][] {
  const valuesOf = (pairs: readonly Element[]) =>
    new Map(pairs.map(({ attributes: { name = "", value } }) => [name, value]));
  const before = valuesOf(present);
  const after = valuesOf(wanted);
  return [...new Set([...before.keys(), ...after.keys()])]
    .filter((name) => before.get(name) !== after.get(name))
    .map((name) => [name, after.get(name) ?? null]);
}

/**
 * Edits only the tickets that the operator has changed, one by one. A change of the status is not checked for
 * conflicts, so replacing all tickets could undo a concurrent change.
 */
function ticketEdits(before: Element, after: Element): CibEdit[] {
  const ticketsOf = (cib: Element): Element => childNamed(statusOf(cib), "tickets") ?? element("tickets");
  const present = ticketsOf(before);
  const wanted = ticketsOf(after);
  const counterpart = (tickets: Element, ticket: Element) => childNamed(tickets, ticket.name, ticket.attributes["id"]);

  // A saved CIB also holds each ticket's history at that time (model/records/ticket-record.ts). A ticket that still
  // matches that history was not edited, and must not be rolled back.
  const records = recordsIn(statusOf(after));
  const states = statesIn(statusOf(after));
  const isEdited = ({ attributes: { id = "" } }: Element) => {
    const record = records.find((candidate) => candidate.id === id);
    return records.length === 0 || !isSameState(record && shownState(record), states.get(id));
  };

  return [
    ...present.children
      .filter((ticket) => counterpart(wanted, ticket) === undefined && isEdited(ticket))
      .map((ticket): CibEdit => ({ edit: "delete", path: [...TICKETS, stepOf(ticket)] })),
    ...wanted.children
      .filter((ticket) => !sameElement(ticket, counterpart(present, ticket) ?? present) && isEdited(ticket))
      .map((ticket): CibEdit => ({ edit: "put", parent: TICKETS, element: ticket })),
  ];
}
