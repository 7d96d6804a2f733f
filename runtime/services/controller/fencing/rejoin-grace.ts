// Gives a member whose process restarts the time to join again. The coordinator makes no plan meanwhile: a plan for the
// view without that member would fence a healthy machine, or stop services for a quorum that is about to return.
//
// A restart shows in two ways. The new incarnation is heard, some heartbeats before it joins. Or the member's unit
// sends a crash notice (node/network/crash-notice.ts), before the others miss the old incarnation.
//
// The wait only delays: it proves nothing about the member, and ends in the same plan as without it.

import type { Element } from "../../../kernel/cib/element.ts";
import type { Departure, Incarnation, NodeId, View } from "../../../kernel/membership/view.ts";
import type { QuorumState } from "../../../kernel/messages.ts";
import { ticketStates } from "../../../model/cib/status-section.ts";
import { isTrue } from "../../../model/values/text.ts";

/** The wait after a crash notice. The start of a node takes several seconds on a slow or busy machine. */
export const CRASH_GRACE_MS = 10_000;

export class RejoinGrace {
  readonly #detectionTimeoutMs: number;
  /** The members of the view that have sent a crash notice. */
  readonly #crashed = new Set<NodeId>();
  readonly #awaited = new Set<NodeId>();
  #view: View | undefined;
  #sinceMs = 0;
  /** The present wait is for a member that has sent a crash notice. */
  #hasNotice = false;
  #mayWaitLong = true;
  /** A member was lost since the last established view, so no plan has seen that yet. */
  #hasLoss = false;

  constructor(detectionTimeoutMs: number) {
    this.#detectionTimeoutMs = detectionTimeoutMs;
  }

  /**
   * Takes a crash notice, and returns whether it counts. It does only while its incarnation is a member, so a late or
   * replayed one changes nothing.
   */
  notice(id: NodeId, incarnation: Incarnation): boolean {
    const isNew = this.#isMember(id, incarnation) && !this.#crashed.has(id);
    if (isNew) this.#crashed.add(id);
    return isNew;
  }

  /**
   * Begins to wait for members that have left by a restart. A further restart does not prolong the wait. The loss of
   * any other member ends it, because it would delay that member's fence.
   *
   * `mayKeepServices`: this node may keep its services for a while without quorum, because a majority would have a
   * device switch it off before it takes them over. Otherwise a view without quorum waits only briefly.
   */
  setQuorumState({ view, established, quorate }: QuorumState, mayKeepServices: boolean, nowMs: number): void {
    const departures = view.departures.filter(({ id }) => this.#view?.members.some((member) => member.id === id));

    if (this.deadlineMs(nowMs) === undefined) {
      this.#awaited.clear();
      this.#sinceMs = nowMs;
      this.#hasNotice = false;
    }
    for (const departure of departures) this.#depart(departure);
    for (const member of view.members) this.#awaited.delete(member.id);
    if (this.#hasLoss) this.#awaited.clear();

    const stays = (id: NodeId) => view.members.some((m) => m.id === id && this.#isMember(id, m.incarnation));
    for (const id of this.#crashed) if (!stays(id)) this.#crashed.delete(id);
    this.#view = view;

    if (!established) return;
    this.#hasLoss = false;
    this.#mayWaitLong = quorate || mayKeepServices;
  }

  #depart({ id, cause }: Departure): void {
    if (cause === "left") return;

    const hasCrashed = this.#crashed.has(id);
    this.#hasNotice ||= hasCrashed;
    if (hasCrashed || cause === "restarted") this.#awaited.add(id);
    else this.#hasLoss = true;
  }

  #isMember(id: NodeId, incarnation: Incarnation): boolean {
    return this.#view?.members.some((member) => member.id === id && member.incarnation === incarnation) === true;
  }

  /** A node that is off does not return in time. */
  fenced(id: NodeId): void {
    this.#awaited.delete(id);
  }

  /** The loss of a ticket ends the wait, because another site is about to start its services. */
  cibChanged(before: Element, cib: Element): void {
    if (this.#awaited.size === 0) return;

    const granted = grantedTickets(cib);
    if (grantedTickets(before).some((ticket) => !granted.includes(ticket))) this.#awaited.clear();
  }

  /** The end of the wait. Undefined unless a node is awaited. */
  deadlineMs(nowMs: number): number | undefined {
    const longMs = this.#hasNotice && this.#mayWaitLong ? CRASH_GRACE_MS : 0;
    const untilMs = this.#sinceMs + Math.max(this.#detectionTimeoutMs, longMs);
    return this.#awaited.size > 0 && untilMs > nowMs ? untilMs : undefined;
  }
}

function grantedTickets(cib: Element): (string | undefined)[] {
  return ticketStates(cib).flatMap(({ attributes }) => (isTrue(attributes["granted"]) ? [attributes["id"]] : []));
}
