// The record of a ticket: its <ticket_state>, and the history by which the newest copy is found when nodes have
// different copies. booth is the external daemon that grants tickets for a limited time, called a lease. See
// docs/internals/replicated-state.md.
//
// The histories of all tickets are one attribute of <status>, so that <ticket_state> keeps Pacemaker's format, and
// earlier releases pass them along.

import type { Static } from "typebox";
import * as Type from "typebox";
import { Compile } from "typebox/schema";
import {
  childNamed,
  childrenNamed,
  type Element,
  element,
  withAttributes,
  withChildren,
} from "../../kernel/cib/element.ts";
import { compareText, isTrue, tryParseJson } from "../values/text.ts";

/** An attribute of <status>, and of the <node_state> that a member contributes to a new view. */
export const TICKET_RECORDS = "systole-tickets";

// An open object: a later release may add members.
export const ticketRecordSchema = Type.Object({
  id: Type.String(),
  /** The attributes of <ticket_state>. Absent after a cleanup or a reboot. */
  state: Type.Optional(Type.Record(Type.String(), Type.String())),
  /**
   * What the last change has allowed. An expiry does not change it. `forgotten`: it was granted until this machine
   * rebooted.
   */
  permit: Type.Enum(["forgotten", "revoked", "standby", "granted"]),
  /** A version vector: the last revocation or standby that each coordinator has committed, by node id. */
  withdrawals: Type.Record(Type.String(), Type.Tuple([Type.Integer(), Type.Integer()])),
  /** Counts the changes. */
  serial: Type.Integer(),
  /** `last-granted`, which outlasts a cleanup. */
  grantedEpochSeconds: Type.Integer(),
  /** What remains of the lease. Absent if the grant does not expire. */
  leaseMs: Type.Optional(Type.Number()),
  /** The last change was committed by an earlier release, which maintains neither `withdrawals` nor `serial`. */
  isUnordered: Type.Optional(Type.Boolean()),
});

export type TicketRecord = Static<typeof ticketRecordSchema>;
export type TicketState = NonNullable<TicketRecord["state"]>;

const validator = Compile(Type.Array(ticketRecordSchema));

/** The records in the attribute of that element. Unreadable ones count as absent. */
export function recordsIn(holder: Element | undefined): readonly TicketRecord[] {
  const value = tryParseJson(holder?.attributes[TICKET_RECORDS] ?? "[]");
  return validator.Check(value) ? value : [];
}

export function withRecords(holder: Element, records: readonly TicketRecord[]): Element {
  const text = records.length === 0 ? undefined : JSON.stringify(records);
  return text === holder.attributes[TICKET_RECORDS] ? holder : withAttributes(holder, { [TICKET_RECORDS]: text });
}

/** The attributes of each <ticket_state>, by id. */
export function statesIn(status: Element): Map<string, TicketState> {
  const states = childrenNamed(childNamed(status, "tickets"), "ticket_state");
  return new Map(
    states.flatMap(({ attributes }) => (attributes["id"] === undefined ? [] : [[attributes["id"], attributes]])),
  );
}

/** Whether two status sections certainly have the same tickets. Cheap enough for every change. */
export function sharesTickets(one: Element, other: Element): boolean {
  return (
    childNamed(one, "tickets") === childNamed(other, "tickets") &&
    one.attributes[TICKET_RECORDS] === other.attributes[TICKET_RECORDS]
  );
}

/** The records of a status section, sorted by id. `epochMs` dates the leases that an earlier release has committed. */
export function ticketRecords(status: Element, epochMs: number): TicketRecord[] {
  const states = statesIn(status);
  const recorded = new Map(recordsIn(status).map((record) => [record.id, record]));

  return [...new Set([...recorded.keys(), ...states.keys()])].sort(compareText).map((id) => {
    const record = recorded.get(id);
    const state = states.get(id);
    if (record !== undefined && isSameState(shownState(record), state)) return record;

    // No record matches the state, so an earlier release has changed it. An `expires` before the last grant is no
    // lease: an operator's grant leaves that of an earlier grant in place.
    const end = leaseEnd(state);
    const isLeased =
      end !== undefined && end > grantedAt(state) && !isManualGrant(state, (end - grantedAt(state)) * 1000);
    return { ...changedRecord(id, record, state, isLeased ? end * 1000 - epochMs : undefined), isUnordered: true };
  });
}

/** The status section with exactly these tickets. */
export function withTickets(status: Element, records: readonly TicketRecord[]): Element {
  const present = childNamed(status, "tickets");
  const wanted = new Map(records.map((record) => [record.id, shownState(record)]));
  const known = statesIn(status);

  const kept = (present?.children ?? []).flatMap((child) => {
    const { id } = child.attributes;
    if (child.name !== "ticket_state" || id === undefined) return [child];
    const state = wanted.get(id);
    if (state === undefined) return [];
    return [isSameState(state, child.attributes) ? child : element(child.name, state, child.children)];
  });
  const added = [...wanted].flatMap(([id, state]) => (state && !known.has(id) ? [element("ticket_state", state)] : []));

  const tickets = withChildren(present ?? element("tickets"), [...kept, ...added]);
  const children = status.children.map((child) => (child === present ? tickets : child));
  const isNew = present === undefined && added.length > 0;
  return withRecords(withChildren(status, isNew ? [...children, tickets] : children), records);
}

/** The successor of a record, with that state. */
export function changedRecord(
  id: string,
  before: TicketRecord | undefined,
  state: TicketState | undefined,
  leaseMs: number | undefined,
): TicketRecord {
  const permit = permitOf(state);
  return {
    id,
    ...(state === undefined ? {} : { state }),
    permit,
    withdrawals: before?.withdrawals ?? {},
    serial: (before?.serial ?? 0) + 1,
    grantedEpochSeconds: grantedAt(state) || (before?.grantedEpochSeconds ?? 0),
    ...(leaseMs === undefined || permit === "revoked" ? {} : { leaseMs: Math.max(0, Math.round(leaseMs)) }),
  };
}

/**
 * The record after a reboot. The grant is gone, but the counters stay, so that the record still outweighs an older
 * grant on another node.
 */
export function afterReboot({ state: _state, leaseMs: _leaseMs, ...record }: TicketRecord): TicketRecord {
  const isWithdrawn = record.permit === "revoked" || record.permit === "standby";
  return { ...record, permit: isWithdrawn ? "revoked" : "forgotten" };
}

/** The attributes of <ticket_state>. An expired ticket is not granted. */
export function shownState({ state, leaseMs }: TicketRecord): TicketState | undefined {
  return state !== undefined && leaseMs === 0 ? { ...state, granted: "false" } : state;
}

export function permitOf(state: TicketState | undefined): TicketRecord["permit"] {
  if (!isTrue(state?.["granted"])) return "revoked";
  return isTrue(state?.["standby"]) ? "standby" : "granted";
}

/** `expires`, in seconds since 1970. */
export function leaseEnd(state: TicketState | undefined): number | undefined {
  const end = seconds(state?.["expires"]);
  return end === 0 ? undefined : end;
}

/** booth rounds `expires` to seconds. */
const ROUNDING_MS = 2000;

/**
 * Whether booth has granted a manual ticket, which never expires. booth writes such a grant with the term 0 and an
 * `expires` that has passed. `leaseMs`: what remained of the lease at the grant.
 */
export function isManualGrant(state: TicketState | undefined, leaseMs: number): boolean {
  return state?.["term"] === "0" && leaseMs < ROUNDING_MS;
}

export function isSameState(one: TicketState | undefined, other: TicketState | undefined): boolean {
  if (one === undefined || other === undefined) return one === other;
  const names = Object.keys(one);
  return names.length === Object.keys(other).length && names.every((name) => one[name] === other[name]);
}

function grantedAt(state: TicketState | undefined): number {
  return seconds(state?.["last-granted"]);
}

/** 0 for anything but a time. */
function seconds(text = ""): number {
  return /^\d{1,12}$/.test(text) ? Number(text) : 0;
}
