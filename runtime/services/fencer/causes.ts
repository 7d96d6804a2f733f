// Why a node is fenced, where the plan only knows that the node is lost.
//
// The real cause is often known earlier, and elsewhere: a node whose disk is full says so before it ends, and a coordinator that is fenced for a
// failed stop has announced that fence before it went off. Every member remembers these, because any may be the next coordinator.

import type { Incarnation } from "../../kernel/membership/view.ts";
import type { Cause } from "../transition.ts";
import type { Callers } from "./callers.ts";
import type { FenceOrder } from "./terms.ts";

/** The code of a fence for which nothing is known but that the node is no member. */
export const LOST = "node-lost";
/** A node that is still a member so long after a cause was announced has not gone because of it. */
export const CAUSE_EXPIRY_MS = 120_000;

const SILENT: Cause = { code: "silent", text: "it had stopped answering" };
const UNREACHABLE: Cause = { code: "unreachable", text: "not all other nodes could reach it" };
const RESTARTED: Cause = {
  code: "restarted",
  text: "Systole had restarted there without a clean stop, so its services may still have been running",
};
const NEVER_SEEN: Cause = {
  code: "never-seen",
  text: "it had not been seen since the cluster started, so nobody knew what ran there (startup-fencing)",
};

/** Why this node ends without stopping its services, from the code of the kernel's step-out. */
export function stepOutCause(code: string): Cause {
  if (code === "disk-full") return { code, text: "its state disk was full" };
  if (code === "persist-timeout") return { code: "disk-slow", text: "its state disk did not store a change in time" };
  if (code === "diverged") return { code, text: "its copy of the configuration had diverged from the cluster's" };
  if (code === "disk-read-only") return { code: "disk-failed", text: "its state disk had become read-only" };
  return { code: "disk-failed", text: "its state disk had failed" };
}

export class Causes {
  readonly #callers: Callers;
  /** By the node's name. */
  readonly #announced = new Map<string, { readonly life: Incarnation; readonly cause: Cause; readonly atMs: number }>();

  constructor(callers: Callers) {
    this.#callers = callers;
  }

  announce(target: string, life: Incarnation, cause: Cause, nowMs: number): void {
    this.#announced.set(target, { life, cause, atMs: nowMs });
  }

  /** To be called before the members change. */
  expire(nowMs: number): void {
    for (const [target, { life, atMs }] of this.#announced) {
      const isMember = this.#callers.memberNamed(target)?.incarnation === life;
      if (isMember && nowMs - atMs > CAUSE_EXPIRY_MS) this.#announced.delete(target);
    }
  }

  /** The best that is known of a fence that is asked for now. */
  of({ target, why, code = "unknown", life }: FenceOrder): Cause {
    if (code !== LOST) return { code, text: why };
    const lastLife = this.#callers.lastLifeOf(target);
    const announced = this.#announced.get(target);
    if (announced?.life === (life ?? lastLife)) return announced.cause;
    if (lastLife === 0) return NEVER_SEEN;
    const departure = this.#callers.departureOf(target)?.cause;
    if (lastLife > (life ?? lastLife) || departure === "restarted") return RESTARTED;
    return departure === "unreachable" ? UNREACHABLE : SILENT;
  }
}
