// A node's own copy of the ticket records. The node saves the copy for its next incarnation, contributes it to each new
// view, and uses it to end each ticket's lease on time.
//
// The CIB alone could lose a revocation: its status section lives only in memory, and when partitions merge, only the
// coordinator's tickets are kept. See "Tickets" in docs/internals/replicated-state.md.

import { type Element, element, withChildren } from "../../kernel/cib/element.ts";
import type { ProposedChange } from "../../kernel/cib/replication.ts";
import { statusOf } from "../../kernel/cib/version.ts";
import { earliest } from "../../kernel/machine.ts";
import type { Incarnation, NodeId } from "../../kernel/membership/view.ts";
import type { ChangeOutcome, ChangeRequest, CibEdit, QuorumState } from "../../kernel/messages.ts";
import { ticketPath } from "../../model/edits/ticket.ts";
import {
  afterReboot,
  permitOf,
  recordsIn,
  sharesTickets,
  shownState,
  statesIn,
  type TicketRecord,
  ticketRecords,
  withRecords,
  withTickets,
} from "../../model/records/ticket-record.ts";
import type { UntimedEvent } from "../node-events.ts";
import { admitTickets, withClientClock, withStatus } from "./admission.ts";
import { isSameChange, isStricter, mergeRecords } from "./merge.ts";
import type { SaveTickets, TicketSnapshot } from "./snapshot.ts";

/**
 * The pause before a correction of the CIB is requested again, so that a refused request does not keep the node busy.
 */
const RETRY_MS = 250;

export interface TicketsConfig {
  readonly self: NodeId;
  readonly incarnation: Incarnation;
  readonly runId: string;
  /** What the last incarnation has saved. */
  readonly tickets?: TicketSnapshot | undefined;
}

export type TicketsInput =
  | { readonly type: "tick" }
  | { readonly type: "wall-clock"; readonly epochMs: number; readonly stalledMs?: number }
  | { readonly type: "cib"; readonly cib: Element }
  | { readonly type: "standing"; readonly standing: QuorumState }
  | { readonly type: "answer"; readonly requestId: string; readonly outcome: ChangeOutcome };

export type TicketsEffect =
  | SaveTickets
  | { readonly type: "change"; readonly request: ChangeRequest }
  | { readonly type: "event"; readonly event: UntimedEvent }
  /** `isOverstated` has changed. */
  | { readonly type: "gate" };

export class Tickets {
  readonly #config: TicketsConfig;
  #own: TicketSnapshot;
  /** The status section as of the last change of a ticket. */
  #status = element("status");
  /** The next CIB is the first of a view. */
  #isMerging = true;
  #standing: QuorumState | undefined;
  #epochOffsetMs = 0;
  #stalledMs = 0;
  #nowMs = 0;
  #count = 0;
  #requestId: string | undefined;
  #retryAtMs = 0;
  #corrections: readonly TicketRecord[] = [];

  constructor(config: TicketsConfig) {
    this.#config = config;
    this.#own = config.tickets ?? { records: [], atMs: 0 };
  }

  /** The CIB allows more than this node's records do. Nothing may be activated here until it is corrected. */
  get isOverstated(): boolean {
    return this.#corrections.length > 0;
  }

  deadlineMs(): number | undefined {
    if (this.isOverstated) return this.#mayCorrect ? this.#retryAtMs : undefined;
    const leases = this.#own.records.map(({ leaseMs }) => leaseMs || undefined);
    const leaseMs = earliest(...leases);
    return leaseMs === undefined ? undefined : this.#own.atMs + leaseMs - this.#stalledMs;
  }

  step(input: TicketsInput, nowMs: number): TicketsEffect[] {
    this.#nowMs = nowMs;
    const effects: TicketsEffect[] = [];
    if (input.type === "wall-clock") {
      this.#epochOffsetMs = input.epochMs - nowMs;
      this.#stalledMs = input.stalledMs ?? this.#stalledMs;
    } else if (input.type === "standing") {
      this.#standing = input.standing;
      this.#isMerging ||= !input.standing.established;
    } else if (input.type === "answer" && input.requestId === this.#requestId) this.#requestId = undefined;
    else if (input.type === "cib") {
      const status = statusOf(input.cib);
      if (!this.#isMerging && sharesTickets(status, this.#status)) return [];
      effects.push(...this.#learn(status));
    }
    return [...effects, ...this.#correct()];
  }

  /** Attaches this node's wall clock to a client's request, if that changes tickets. */
  dated(request: ChangeRequest, nowMs: number): ChangeRequest {
    return withClientClock(request, nowMs + this.#epochOffsetMs);
  }

  /** This node's <node_state> for a new view. */
  contribute(nodeState: Element, nowMs: number): Element {
    return withRecords(nodeState, this.#recordsAt(nowMs));
  }

  /** On the coordinator: the status of a new view, with the records of all its members. */
  merge(status: Element, nodeStates: readonly Element[], nowMs: number): Element {
    const contributed = nodeStates.flatMap(recordsIn);
    const copies = [...ticketRecords(status, nowMs + this.#epochOffsetMs), ...this.#recordsAt(nowMs), ...contributed];
    const children = status.children.map((child) => withRecords(child, []));
    return withTickets(withChildren(status, children), mergeRecords(copies));
  }

  /** On the coordinator: the CIB after a change, with its records. */
  admit(change: ProposedChange, nowMs: number): Element {
    const { self, incarnation } = this.#config;
    const epochMs = nowMs + this.#epochOffsetMs;
    if (change.request.id !== this.#requestId)
      return admitTickets(change, { node: `${self}`, nextMark: () => [incarnation, ++this.#count], epochMs });

    // This is the node's own correction. Expire only the records that are unchanged, because a renewal may have
    // overtaken the request. An expiry is not recorded as a withdrawal: another partition may have a longer lease.
    const status = statusOf(change.previous);
    const expired = this.#recordsAt(nowMs).filter(({ leaseMs }) => leaseMs === 0);
    const records = ticketRecords(status, epochMs).map((record) =>
      expired.some((own) => isSameChange(own, record)) ? { ...record, leaseMs: 0 } : record,
    );
    return withStatus(change.previous, withTickets(status, records));
  }

  #recordsAt(nowMs: number): TicketRecord[] {
    const elapsedMs = Math.max(0, nowMs + this.#stalledMs - this.#own.atMs);
    return this.#own.records.map((record) =>
      record.leaseMs === undefined
        ? record
        : { ...record, leaseMs: Math.max(0, Math.floor(record.leaseMs - elapsedMs)) },
    );
  }

  /**
   * Updates this node's records from the status. The first CIB of a view is merged with them. Within a view, changes
   * are ordered, so the last change replaces the record.
   */
  #learn(status: Element): TicketsEffect[] {
    const epochMs = this.#nowMs + this.#epochOffsetMs;
    const own = this.#recordsAt(this.#nowMs);
    const earlier = ticketRecords(this.#status, epochMs);
    const ownCopyOf = (record: TicketRecord) => own.find(({ id }) => id === record.id);
    const shown = ticketRecords(status, epochMs);

    const changed = shown.filter((record) => isNews(record, earlier));
    const kept = own.filter(({ id }) => !changed.some((record) => record.id === id));
    const records = this.#isMerging
      ? mergeRecords([...shown, ...own]).map((record) => limitedTo(shown, record))
      : mergeRecords([...kept, ...changed.map((record) => withLeaseOf(ownCopyOf(record), record))]);

    const events = shown.filter((record) => hasExpired(record, earlier)).map(expiryEvent);
    this.#status = status;
    this.#isMerging = false;
    this.#own = { records, atMs: this.#nowMs + this.#stalledMs };
    if (JSON.stringify(records) === JSON.stringify(own)) return events;
    return [{ type: "save-tickets", snapshot: this.#own }, ...events];
  }

  get #mayCorrect(): boolean {
    const standing = this.#standing;
    if (standing?.established !== true || this.#isMerging || this.#requestId !== undefined) return false;
    return standing.coordinator === this.#config.self;
  }

  /**
   * Finds the tickets for which the CIB allows more than this node's records, as after an expiry. The coordinator then
   * requests a change that revokes them or puts them on standby.
   */
  #correct(): TicketsEffect[] {
    const wasOverstated = this.isOverstated;
    const states = statesIn(this.#status);
    const records = this.#recordsAt(this.#nowMs);
    this.#own = { records, atMs: this.#nowMs + this.#stalledMs };
    this.#corrections = records.filter(
      (record) =>
        record.permit !== "forgotten" && isStricter(permitOf(shownState(record)), permitOf(states.get(record.id))),
    );

    const effects: TicketsEffect[] = wasOverstated === this.isOverstated ? [] : [{ type: "gate" }];
    if (!this.isOverstated || !this.#mayCorrect || this.#nowMs < this.#retryAtMs) return effects;

    this.#requestId = `${this.#config.runId}:tickets:${++this.#count}`;
    this.#retryAtMs = this.#nowMs + RETRY_MS;
    const edits = this.#corrections.map(correctionEdit);
    const request = { id: this.#requestId, edits, who: "the cluster", why: "a ticket has expired or was withdrawn" };
    return [...effects, { type: "change", request }];
  }
}

/**
 * Limits a record to what the status shows. A grant that this coordinator has not adopted must not come back under a
 * later coordinator.
 */
function limitedTo(shown: readonly TicketRecord[], record: TicketRecord): TicketRecord {
  const limit = shown.find(({ id }) => id === record.id);
  if (limit === undefined || limit.permit === "forgotten") return afterReboot(record);
  return isStricter(limit.permit, record.permit) ? limit : record;
}

function isNews(record: TicketRecord, earlier: readonly TicketRecord[]): boolean {
  const before = earlier.find(({ id }) => id === record.id);
  return before?.serial !== record.serial || !isSameChange(before, record) || record.leaseMs === 0;
}

/** A change that keeps `expires` keeps the lease, of which a part has passed. */
function withLeaseOf(own: TicketRecord | undefined, record: TicketRecord): TicketRecord {
  if (
    own?.leaseMs === undefined ||
    record.leaseMs === undefined ||
    own.state?.["expires"] !== record.state?.["expires"]
  )
    return record;
  return { ...record, leaseMs: Math.min(own.leaseMs, record.leaseMs) };
}

function hasExpired({ id, leaseMs, serial }: TicketRecord, earlier: readonly TicketRecord[]): boolean {
  return leaseMs === 0 && !earlier.some((old) => old.id === id && old.serial === serial && old.leaseMs === 0);
}

function expiryEvent({ id }: TicketRecord): TicketsEffect {
  const text = `The ticket ${id} has expired, so the loss-policy of its constraints applies. Check that booth runs at this site and reaches the others: "booth list".`;
  return { type: "event", event: { kind: "note", code: "ticket-expired", text, severity: "warning" } };
}

function correctionEdit(record: TicketRecord): CibEdit {
  const attributes = permitOf(shownState(record)) === "standby" ? { standby: "true" } : { granted: "false" };
  return { edit: "set", path: ticketPath(record.id), attributes };
}
