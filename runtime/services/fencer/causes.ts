// Determines the cause of a fence when the plan only knows that the node is lost.
//
// The real cause is often announced earlier: by a node whose disk is full, or by a coordinator that is fenced for a
// failed stop. Every member remembers these announcements, and the action that an operator requested, because any may
// be the next coordinator.

import type { Cause } from "../transition.ts";
import type { Callers } from "./callers.ts";
import type { AnnouncedFence, FenceOrder, FenceRecord } from "./types.ts";

/** The cause code if nothing more is known. */
export const LOST = "node-lost";
/** An announcement expires if its target is still a member after this time. */
export const CAUSE_EXPIRY_MS = 120_000;

const SILENT: Cause = { code: "silent", text: "it had stopped responding" };
const UNREACHABLE: Cause = { code: "unreachable", text: "not all other nodes could reach it" };
const RESTARTED: Cause = {
  code: "restarted",
  text: "Systole had restarted there without a clean stop, so its services may still have been running",
};
const NEVER_SEEN: Cause = {
  code: "never-seen",
  text: "it had not been seen since the cluster started, so its state was unknown (startup-fencing)",
};

/** Maps the code of the kernel's self-terminate to a fence cause. */
export function stepOutCause(code: string): Cause {
  if (code === "disk-full") return { code, text: "its state disk was full" };
  if (code === "persist-timeout") return { code: "disk-slow", text: "its state disk did not store a change in time" };
  if (code === "diverged") return { code, text: "its copy of the configuration had diverged from the cluster's" };
  if (code === "disk-read-only") return { code: "disk-failed", text: "its state disk had become read-only" };
  return { code: "disk-failed", text: "its state disk had failed" };
}

type TimedAnnouncement = AnnouncedFence & { readonly atMs: number };

export class FenceCauses {
  readonly #callers: Callers;
  /** The causes that a coordinator or a failing node has announced, by target. */
  readonly #announced = new Map<string, TimedAnnouncement>();
  /**
   * Operators' requests, by target. They are kept apart, so that an earlier cause applies again when one is withdrawn.
   */
  readonly #requested = new Map<string, TimedAnnouncement>();

  constructor(callers: Callers) {
    this.#callers = callers;
  }

  announce(fence: AnnouncedFence, nowMs: number): void {
    (fence.requested === undefined ? this.#announced : this.#requested).set(fence.target, { ...fence, atMs: nowMs });
  }

  /** Forgets an operator's request that has failed or was superseded. It does not explain a later loss of the node. */
  withdraw(target: string): void {
    this.#requested.delete(target);
  }

  /** Withdraws the request if another coordinator has recorded the fence as failed. A retry is announced again. */
  learn({ target, state }: FenceRecord): void {
    if (state === "failed") this.withdraw(target);
  }

  /** The action that an operator requested for the same incarnation, if any. */
  requestedFor({ target, action, life: incarnation, byHand }: FenceOrder): AnnouncedFence["requested"] {
    if (action === "on") return undefined;
    if (byHand === true) return action;
    const request = this.#requested.get(target);
    return request?.life === (incarnation ?? this.#callers.lastIncarnationOf(target)) ? request.requested : undefined;
  }

  /** Drops the announcements whose target has stayed a member for too long. Call it before the members change. */
  expire(nowMs: number): void {
    for (const remembered of [this.#announced, this.#requested]) {
      for (const [target, { life: incarnation, atMs }] of remembered) {
        const isMember = this.#callers.memberNamed(target)?.incarnation === incarnation;
        if (isMember && nowMs - atMs > CAUSE_EXPIRY_MS) remembered.delete(target);
      }
    }
  }

  /** The most specific known cause. */
  of({ target, why, code = "unknown", life: incarnation }: FenceOrder): Cause {
    if (code !== LOST) return { code, text: why };

    const lastIncarnation = this.#callers.lastIncarnationOf(target);
    const known = [this.#requested.get(target), this.#announced.get(target)];
    const announced = known.find((one) => one?.life === (incarnation ?? lastIncarnation));
    if (announced !== undefined) return announced.cause;

    // Nothing was announced, so only the way in which the node left the view tells.
    if (lastIncarnation === 0) return NEVER_SEEN;
    const departure = this.#callers.departureOf(target)?.cause;
    if (lastIncarnation > (incarnation ?? lastIncarnation) || departure === "restarted") return RESTARTED;
    return departure === "unreachable" ? UNREACHABLE : SILENT;
  }
}
