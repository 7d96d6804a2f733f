// The state in a CIB's status section that no probe finds again: tickets and transient attributes. Services may depend
// on both.

import { childNamed, childrenNamed, type Element } from "../../kernel/cib/element.ts";
import { nodeStates, transientSets } from "../../model/cib/status-section.ts";
import { statesIn } from "../../model/records/ticket-record.ts";
import type { Diagnostic } from "../../model/validate/diagnostic.ts";
import { isTrue } from "../../model/values/text.ts";
import { votersText } from "../../services/controller/voters.ts";

export interface CarriedTicket {
  readonly id: string;
  /** The attributes of the ticket's <ticket_state>, without `id`. */
  readonly attributes: Readonly<Record<string, string>>;
}

/** A transient attribute. */
export interface CarriedAttribute {
  readonly node: string;
  readonly name: string;
  readonly value: string;
}

export interface CarriedState {
  readonly tickets: readonly CarriedTicket[];
  readonly attributes: readonly CarriedAttribute[];
}

/**
 * The attributes that are not carried over: a cluster manager's own records, and its requests to stop or fence a node.
 */
const OF_MANAGER = /^(#|systole-|(shutdown|terminate|probe_complete)$)/;

export function transientAttributes(cib: Element): CarriedAttribute[] {
  return nodeStates(cib).flatMap((state) => {
    const node = state.attributes["uname"] ?? state.attributes["id"] ?? "";
    return transientSets(state)
      .flatMap((set) => childrenNamed(set, "nvpair"))
      .flatMap(({ attributes: { name, value } }) => (name && value !== undefined ? [{ node, name, value }] : []));
  });
}

export function carriedState(cib: Element): CarriedState {
  const status = childNamed(cib, "status");
  const states = status === undefined ? [] : [...statesIn(status)];
  return {
    tickets: states.map(([id, { id: _, ...attributes }]) => ({ id, attributes })),
    attributes: transientAttributes(cib).filter(({ name }) => !OF_MANAGER.test(name)),
  };
}

function grantedTickets({ tickets }: CarriedState): string[] {
  return tickets.filter(({ attributes }) => isTrue(attributes["granted"])).map(({ id }) => id);
}

/**
 * Warnings for a file that Pacemaker has saved with its status. They name the tickets and attributes that applying the
 * file would not set, unless the `running` CIB has them already.
 */
export function uncarriedProblems(file: Element, running?: Element): Diagnostic[] {
  // Only Systole records the voters in a CIB, so such a file is not Pacemaker's.
  if (votersText(file) !== undefined) return [];
  const saved = carriedState(file);
  const present = running === undefined ? { tickets: [], attributes: [] } : carriedState(running);

  const tickets = grantedTickets(saved).filter((id) => !grantedTickets(present).includes(id));
  const known = new Set(present.attributes.map(({ node, name }) => `${node} ${name}`));
  const absent = saved.attributes.filter(({ node, name }) => !known.has(`${node} ${name}`));
  const attributes = [...new Set(absent.map(({ name }) => name))];

  return [
    ...warning("granted tickets", tickets, "systole ticket grant NAME"),
    ...warning("transient attributes", attributes, "systole attribute set NODE NAME VALUE --transient"),
  ];
}

function warning(what: string, names: readonly string[], command: string): Diagnostic[] {
  if (names.length === 0) return [];
  const text = `"cib apply" does not carry over the ${what} in the file's status: ${names.join(", ")}. Services that depend on them would stop. Use "systole migrate", or run "${command}" for each before maintenance ends.`;
  return [{ severity: "warning", code: "state-not-carried", element: "status", path: "/cib/status", text }];
}
