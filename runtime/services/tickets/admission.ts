// Keeps the ticket records in step with a client's change, on the coordinator, so that no client of any release can
// change a ticket without them. The records (model/records/ticket-record.ts) order the grants and withdrawals, so that
// merge.ts can merge the copies of different nodes.

import { childNamed, type Element } from "../../kernel/cib/element.ts";
import type { ProposedChange } from "../../kernel/cib/replication.ts";
import { statusOf } from "../../kernel/cib/version.ts";
import type { ChangeRequest, CibEdit } from "../../kernel/messages.ts";
import { mapChildren } from "../../model/cib/sections.ts";
import { deletedTickets, editsTickets, namedAttributes } from "../../model/edits/ticket.ts";
import {
  changedRecord,
  isManualGrant,
  isSameState,
  leaseEnd,
  permitOf,
  sharesTickets,
  statesIn,
  type TicketRecord,
  type TicketState,
  ticketRecords,
  withTickets,
} from "../../model/records/ticket-record.ts";
import { compareText } from "../../model/values/text.ts";

/**
 * Names the pseudo-element that carries the wall clock of the node that received a request. Only that clock is
 * comparable with the client's `expires`.
 */
const CLIENT_CLOCK = "systole-ticket-clock";

export interface Admitter {
  readonly node: string;
  /** Returns the mark for a withdrawal (a revocation or standby). It is larger than every earlier mark of this node. */
  readonly nextMark: () => [incarnation: number, count: number];
  /** The time to use for a request that carries no clock. */
  readonly epochMs: number;
}

/** Attaches this node's clock to a change of tickets, as the deletion of an element that does not exist. */
export function withClientClock(request: ChangeRequest, epochMs: number): ChangeRequest {
  if (!request.edits.some(editsTickets)) return request;
  const clock: CibEdit = {
    edit: "delete",
    path: [{ name: "status" }, { name: CLIENT_CLOCK, id: `${Math.round(epochMs)}` }],
  };
  return { ...request, edits: [...request.edits, clock] };
}

/** `next` with a new record for each ticket that the request changes or withdraws. */
export function admitTickets({ request, previous, next }: ProposedChange, admitter: Admitter): Element {
  const before = statusOf(previous);
  const after = statusOf(next);
  if (sharesTickets(before, after) && !request.edits.some(editsTickets)) return next;

  const epochMs = clientClock(request) ?? admitter.epochMs;
  const records = new Map(ticketRecords(before, admitter.epochMs).map((record) => [record.id, record]));
  const oldStates = statesIn(before);
  const newStates = statesIn(after);
  const deleted = deletedTickets(request.edits);

  for (const id of new Set([...oldStates.keys(), ...newStates.keys(), ...deleted])) {
    const old = oldStates.get(id);
    const wanted = newStates.get(id);
    const record = records.get(id);
    const named = namedAttributes(request.edits, id);
    // A revocation counts even if it changes nothing here: an absent node may have a grant, or a longer lease.
    const isRepeated =
      permitOf(wanted) !== "granted" && (named.has("granted") || named.has("standby") || deleted.includes(id));
    if (isSameState(old, wanted) && !isRepeated) continue;

    const setsLease = named.has("expires") || old?.["expires"] !== wanted?.["expires"];
    const { state, leaseMs } = leaseOf(wanted, record, setsLease, epochMs);
    const changed = changedRecord(id, record, state, leaseMs);
    const mark = changed.permit === "granted" ? {} : { [admitter.node]: admitter.nextMark() };
    records.set(id, { ...changed, withdrawals: { ...changed.withdrawals, ...mark } });
  }

  const sorted = [...records.values()].sort((a, b) => compareText(a.id, b.id));
  return withStatus(next, withTickets(after, sorted));
}

export function withStatus(cib: Element, status: Element): Element {
  const old = childNamed(cib, "status");
  return mapChildren(cib, (child) => (child === old ? status : child));
}

/**
 * The ticket's state and remaining lease after a request. `source`: the record before the request. `isSet`: the request
 * has set `expires`.
 *
 * A new `expires` begins a new lease, except in a manual grant of booth, which never expires. Without a new `expires`,
 * a running lease goes on. If the last lease is over, the ticket is granted without a limit.
 */
function leaseOf(
  state: TicketState | undefined,
  source: TicketRecord | undefined,
  isSet: boolean,
  epochMs: number,
): { readonly state: TicketState | undefined; readonly leaseMs: number | undefined } {
  const end = leaseEnd(state);
  if (state === undefined || end === undefined || permitOf(state) === "revoked") return { state, leaseMs: undefined };

  const leaseMs = end * 1000 - epochMs;
  const isManual = source?.leaseMs === undefined && isManualGrant(state, leaseMs);
  if (isSet) return { state, leaseMs: isManual ? undefined : leaseMs };
  if (source?.leaseMs !== 0) {
    if (source?.permit === "granted" || source?.permit === "standby") return { state, leaseMs: source.leaseMs };
    if (leaseMs > 0) return { state, leaseMs };
  }

  // An operator grants a ticket whose last lease is over.
  const { expires: _expires, ...unlimited } = state;
  return { state: unlimited, leaseMs: undefined };
}

function clientClock({ edits }: ChangeRequest): number | undefined {
  const last = edits.at(-1);
  const step = last?.edit === "delete" ? last.path[1] : undefined;
  return step?.name === CLIENT_CLOCK && /^\d{1,15}$/.test(step.id ?? "") ? Number(step.id) : undefined;
}
