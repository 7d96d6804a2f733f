// Edits for the `ticket` commands. A ticket authorises one site of several to run a resource. It is kept in the status section, so it lapses when all nodes of
// the site stop, and a stale ticket never starts anything.
// Source of the format: <ticket_state> as Pacemaker's crm_ticket writes it.

import { childNamed, childrenNamed, type Element } from "../../kernel/cib/element.ts";
import type { CibPath } from "../../kernel/messages.ts";
import { configSection } from "../cib/sections.ts";
import { didYouMean } from "../nearest.ts";
import { isTrue } from "../values/text.ts";
import { type EditResult, plan } from "./plan.ts";

const TICKETS: CibPath = [{ name: "status" }, { name: "tickets" }];

/** A ticket that was granted once, or that a constraint names. */
export interface Ticket {
  readonly name: string;
  readonly granted: boolean;
  readonly standby: boolean;
  readonly grantedEpochSeconds?: number;
  readonly resources: readonly string[];
}

/** All tickets, sorted by name. */
export function ticketsOf(cib: Element): readonly Ticket[] {
  const states = childrenNamed(childNamed(childNamed(cib, "status"), "tickets"), "ticket_state");
  const constraints = childrenNamed(configSection(cib, "constraints"), "rsc_ticket");
  const names = new Set([
    ...states.map(({ attributes }) => attributes["id"] ?? ""),
    ...constraints.map(({ attributes }) => attributes["ticket"] ?? ""),
  ]);
  return [...names].sort().map((name) => {
    const {
      granted,
      standby,
      "last-granted": last,
    } = states.find((one) => one.attributes["id"] === name)?.attributes ?? {};
    const own = constraints.filter(({ attributes }) => attributes["ticket"] === name);
    return {
      name,
      granted: isTrue(granted),
      standby: isTrue(standby),
      ...(last === undefined ? {} : { grantedEpochSeconds: Number(last) }),
      resources: own.flatMap(resourcesIn),
    };
  });
}

function resourcesIn({ attributes, children }: Element): string[] {
  const { rsc } = attributes;
  const refs = children.flatMap((set) => childrenNamed(set, "resource_ref"));
  return [...(rsc === undefined ? [] : [rsc]), ...refs.map((ref) => ref.attributes["id"] ?? "")];
}

export type TicketAction = "grant" | "revoke" | "standby" | "activate";

const DONE: Readonly<Record<TicketAction, readonly [done: string, already: string]>> = {
  grant: ["is granted to this cluster: what needs it may run here", "is granted already"],
  revoke: ["is revoked: what needs it stops here", "is not granted"],
  standby: ["is in standby: what needs it stops here, although the ticket stays", "is in standby already"],
  activate: ["is no longer in standby: what needs it runs here while the ticket is granted", "is not in standby"],
};

export function ticketEdits(cib: Element, name: string, request: TicketAction, nowEpochSeconds: number): EditResult {
  const tickets = ticketsOf(cib);
  const ticket = tickets.find((one) => one.name === name);
  if (ticket === undefined) {
    const names = tickets.map((one) => one.name);
    const hint = didYouMean(name, names);
    const list =
      names.length === 0
        ? " First add a constraint that needs one: systole constraint add web with-ticket NAME"
        : ` The tickets are ${names.join(", ")}.`;
    return { refused: `There is no ticket "${name}".${hint === "" ? list : hint}` };
  }
  const { granted, standby } = ticket;
  const isUnchanged = { grant: granted && !standby, revoke: !granted, standby, activate: !standby }[request];
  const [done, already] = DONE[request];
  if (isUnchanged) return plan([], `The ticket "${name}" ${already}.`);
  const attributes = {
    grant: { granted: "true", standby: "false", "last-granted": `${nowEpochSeconds}` },
    revoke: { granted: "false" },
    standby: { standby: "true" },
    activate: { standby: "false" },
  }[request];
  const path = [...TICKETS, { name: "ticket_state", id: name }];
  return plan([{ edit: "set", path, attributes }], `The ticket "${name}" ${done}.`);
}
