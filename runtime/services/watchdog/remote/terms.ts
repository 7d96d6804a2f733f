// Decides what a member answers to a remote node's request for a lease, and what the cluster records about its
// watchdog.

import { deviceTimeoutMs, isLeaseLongEnough, leaseMs, leastTotalMs } from "../../../kernel/watchdog/types.ts";
import type { WatchdogUse } from "../../../model/watchdog.ts";
import type { LeaseOrder, LeaseRequest } from "../../remote/lease-contract.ts";

/**
 * The record of a node that promises nothing, but may still be armed. Members renew its lease until it has disarmed.
 */
export const WITHDRAWN = 0;

export interface LeaseSituation {
  readonly request: LeaseRequest;
  /** Undefined if the node is not to be fenced by its watchdog. */
  readonly use: WatchdogUse | undefined;
  /** The committed record: the promised time, or `WITHDRAWN`. */
  readonly recordMs: number | undefined;
  readonly detectionTimeoutMs: number;
}

export interface LeaseTerms {
  /** The length of the lease to grant, or 0. */
  readonly leaseMs: number;
  /** What the cluster should record: the promised time, `WITHDRAWN`, or nothing. */
  readonly recordMs: number | undefined;
  /** The order to arm or disarm. Only the coordinator sends it, and only once `recordMs` is committed. */
  readonly order?: LeaseOrder;
  /** Why the watchdog cannot fence the node. */
  readonly problem?: string;
}

/**
 * The answer to one request. Over successive requests, the node is first told to arm its watchdog, then gets a lease,
 * and only once it holds that lease is its promise recorded. So the cluster never relies on a watchdog that would not
 * fire in time.
 */
export function leaseTerms(situation: LeaseSituation): LeaseTerms {
  const { request, use, recordMs, detectionTimeoutMs } = situation;
  if (use === undefined || request.isLeaving) return withdrawal(situation);

  const promisedMs = recordMs || Number.POSITIVE_INFINITY;
  const totalFor = (timeoutMs: number): number =>
    use.isDerived ? leastTotalMs(use.totalMs, detectionTimeoutMs, timeoutMs) : use.totalMs;
  const unchanged = { leaseMs: request.leaseMs, recordMs };

  // The watchdog is armed before any new lease is granted.
  const orderedMs = deviceTimeoutMs(Math.min(totalFor(0), promisedMs));
  const { device } = request;
  if (device === undefined || request.orderedTimeoutMs !== orderedMs)
    return { ...unchanged, order: { type: "watchdog-arm", timeoutMs: orderedMs } };
  if ("problem" in device) return refusal(situation, device.problem);

  const { timeoutMs } = device;
  const totalMs = totalFor(timeoutMs);
  if (!isLeaseLongEnough(totalMs, timeoutMs, detectionTimeoutMs)) {
    const leastSeconds = Math.ceil(leastTotalMs(totalMs, detectionTimeoutMs, timeoutMs) / 1000);
    const problem = `Its watchdog resets after ${timeoutMs / 1000} s at the earliest, so stonith-watchdog-timeout must be ${leastSeconds} s or more.`;
    return refusal(situation, problem);
  }

  // The promise must always cover the lease. So a longer time is recorded before its lease is granted, and a shorter
  // time only once the node holds the shorter lease.
  if (totalMs > promisedMs) return { ...unchanged, recordMs: totalMs };
  const grantedMs = Math.floor(leaseMs(totalMs, timeoutMs));
  return { leaseMs: grantedMs, recordMs: request.leaseMs === grantedMs ? totalMs : recordMs };
}

/** Ends watchdog fencing in three steps: withdraws the promise, disarms the watchdog, and deletes the record. */
function withdrawal({ request, recordMs }: LeaseSituation): LeaseTerms {
  const { leaseMs: heldMs, orderedTimeoutMs } = request;
  if (recordMs !== undefined && recordMs !== WITHDRAWN) return { leaseMs: heldMs, recordMs: WITHDRAWN };
  if (orderedTimeoutMs > 0) return { leaseMs: heldMs, recordMs, order: { type: "watchdog-disarm" } };
  return { leaseMs: 0, recordMs: undefined };
}

/**
 * The terms for a node whose watchdog cannot fence it. A node without a lease is not told to disarm, so that it keeps
 * reporting its device.
 */
function refusal(situation: LeaseSituation, problem: string): LeaseTerms {
  return { ...(situation.request.leaseMs > 0 ? withdrawal(situation) : { leaseMs: 0, recordMs: undefined }), problem };
}
