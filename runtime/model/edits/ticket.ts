// Edits for the `ticket` commands. A ticket authorises one site of several to run a resource. It is kept in the status
// section, where the cluster protects it (records/ticket-record.ts). booth is the external daemon that grants tickets
// for a limited time, called a lease.

import { childNamed, childrenNamed, type Element } from "../../kernel/cib/element.ts";
import type { CibEdit, CibPath } from "../../kernel/messages.ts";
import { given } from "../../kernel/objects.ts";
import { idOf } from "../cib/elements.ts";
import { configSection } from "../cib/sections.ts";
import { TICKETS, ticketStates } from "../cib/status-section.ts";
import { didYouMean } from "../nearest.ts";
import { leaseEnd, recordsIn } from "../records/ticket-record.ts";
import { formatInstant } from "../values/iso8601.ts";
import { isTrue } from "../values/text.ts";
import { type EditResult, plan } from "./plan.ts";

export const ticketPath = (id: string): CibPath => [...TICKETS, { name: "ticket_state", id }];

/** Whether an edit addresses <tickets>, or something in it. */
export function editsTickets(edit: CibEdit): boolean {
  if (edit.edit === "replace-configuration") return false;
  const [section, part] = edit.edit === "put" ? [...edit.parent, edit.element] : edit.path;
  return section?.name === "status" && part?.name === "tickets";
}

/** The attributes of a ticket that the edits set by name, whether or not that changes them. */
export function namedAttributes(edits: readonly CibEdit[], id: string): ReadonlySet<string> {
  const names = edits.flatMap((edit) =>
    edit.edit === "set" && editsTickets(edit) && edit.path.at(-1)?.id === id ? Object.keys(edit.attributes) : [],
  );
  return new Set(names);
}

/** The tickets that the edits delete by name, whether or not they have a state. */
export function deletedTickets(edits: readonly CibEdit[]): string[] {
  return edits.flatMap((edit) => {
    const step = edit.edit === "delete" && editsTickets(edit) ? edit.path.at(-1) : undefined;
    return step?.name === "ticket_state" ? (step.id ?? []) : [];
  });
}

/** A ticket that was granted once, or that a constraint names. */
export interface Ticket {
  readonly name: string;
  readonly granted: boolean;
  readonly standby: boolean;
  readonly grantedEpochSeconds?: number;
  /** The grant ends then, unless booth renews it. */
  readonly leaseEndEpochSeconds?: number;
  readonly resources: readonly string[];
}

/** All tickets, sorted by name. */
export function ticketsOf(cib: Element): readonly Ticket[] {
  const status = childNamed(cib, "status");
  const states = ticketStates(cib);
  const leased = recordsIn(status).filter(({ leaseMs = 0 }) => leaseMs > 0);
  const constraints = childrenNamed(configSection(cib, "constraints"), "rsc_ticket");
  const names = new Set([...states.map(idOf), ...constraints.map(({ attributes }) => attributes["ticket"] ?? "")]);

  return [...names].sort().map((name) => {
    const { granted, standby, "last-granted": last } = states.find((state) => idOf(state) === name)?.attributes ?? {};
    const own = constraints.filter(({ attributes }) => attributes["ticket"] === name);
    return {
      name,
      granted: isTrue(granted),
      standby: isTrue(standby),
      ...(last === undefined ? {} : { grantedEpochSeconds: Number(last) }),
      ...given({ leaseEndEpochSeconds: leaseEnd(leased.find(({ id }) => id === name)?.state) }),
      resources: own.flatMap(resourcesIn),
    };
  });
}

function resourcesIn({ attributes, children }: Element): string[] {
  const { rsc } = attributes;
  const refs = children.flatMap((set) => childrenNamed(set, "resource_ref"));
  return [...(rsc === undefined ? [] : [rsc]), ...refs.map(idOf)];
}

export type TicketAction = "grant" | "revoke" | "standby" | "activate";

const DONE: Readonly<Record<TicketAction, readonly [done: string, already: string]>> = {
  grant: ["is granted to this cluster: resources that depend on it may run here", "is granted already"],
  revoke: ["is revoked: the loss-policy of its constraints applies", "is not granted"],
  standby: ["is in standby: this cluster keeps it, but resources that depend on it stop here", "is in standby already"],
  activate: [
    "is no longer in standby: resources that depend on it run here while the ticket is granted",
    "is not in standby",
  ],
};

/**
 * Plans a ticket command. A grant also ends a standby. A grant of a ticket that is not granted deletes `expires`, which
 * is left from an earlier lease.
 */
export function ticketEdits(cib: Element, name: string, request: TicketAction, nowEpochSeconds: number): EditResult {
  const tickets = ticketsOf(cib);
  const ticket = tickets.find((one) => one.name === name);
  if (ticket === undefined) {
    const names = tickets.map((one) => one.name);
    const list =
      names.length === 0
        ? " First add a constraint that needs one: systole constraint add web with-ticket NAME"
        : ` The tickets are ${names.join(", ")}.`;
    return { refused: `There is no ticket "${name}".${didYouMean(name, names) || list}` };
  }
  const { granted, standby } = ticket;
  const isUnchanged = { grant: granted && !standby, revoke: !granted, standby, activate: !standby }[request];
  const [done, already] = DONE[request];
  const summary = `The ticket "${name}" ${isUnchanged ? already : done}.`;
  const notes = request === "grant" ? leaseNotes(ticket) : [];

  const attributes = {
    grant: {
      granted: "true",
      standby: "false",
      ...(isUnchanged ? {} : { "last-granted": `${nowEpochSeconds}` }),
      ...(granted ? {} : { expires: null }),
    },
    revoke: { granted: "false" },
    standby: { standby: "true" },
    activate: { standby: "false" },
  }[request];
  const edits: CibEdit[] = [{ edit: "set", path: ticketPath(name), attributes }];

  // A revoke or standby is always written: even with quorum here, an absent node may have a grant.
  if (!isUnchanged || request === "revoke" || request === "standby") return plan(edits, summary, notes);
  // Confirm only a granted ticket by writing it. Any write to a ticket that is not granted would count as a withdrawal.
  return { ...plan([], summary, notes), confirmation: granted ? edits : [] };
}

/**
 * A note that the ticket still expires. A grant leaves a running lease in place, because booth gives the ticket to
 * another site when the lease ends.
 */
function leaseNotes({ name, leaseEndEpochSeconds }: Ticket): string[] {
  if (leaseEndEpochSeconds === undefined) return [];

  const remedy = `To keep it without booth, stop booth at all sites and run: crm_ticket --ticket ${name} --delete-attr expires`;
  return [`Its lease ends at ${formatInstant(leaseEndEpochSeconds)}, unless booth renews it. ${remedy}`];
}
