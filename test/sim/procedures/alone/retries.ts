// Violations of the rules for retries. Both checkers know only what the agents and the pager see.

import type { Checker, Observation } from "../../observations.ts";
import { PROMOTABLE, serviceOf } from "../../resources/definitions.ts";
import { NEEDS, withPrerequisites } from "./configuration.ts";
import type { AloneSite } from "./site.ts";

/** The reaction to an event is over after this time: a start's timeout, or the longest backoff of a restart. */
const REACTION_MS = 35_000;
/** Before the delay between retries has reached its limit. */
const EARLY_RETRIES = 12;
/** A promotion that fails without a ban is repeated as a restart is. */
const LONGEST_DELAYS_MS = { start: 300_000, promote: 30_000 };

/** Whether the members, or the remote nodes that they reach, have changed. */
function isMembershipChange(seen: Observation): boolean {
  if (seen.seen === "event") return seen.event.code === "remote-lost";
  return ["view", "standing", "power", "remote-attached"].includes(seen.seen);
}

const MEMBERSHIP = ["view", "standing", "power", "remote-attached", "event"] as const;

/**
 * Violation: a healthy service is stopped or demoted, although nothing has happened lately but retries. The exception is
 * the failover of a service that is down, and that has been waiting for a replica to promote.
 */
export class RetryDisturbs implements Checker {
  readonly name = "retry-disturbs";
  readonly sees = [...MEMBERSHIP, "agent-call", "resource"] as const;
  readonly #site: AloneSite;
  /** The services and machines with a start or a promotion that a fault has spoilt. A further one is a retry. */
  readonly #tried = new Set<string>();
  /** Those that have been started or promoted, and not stopped since. */
  readonly #healthy = new Set<string>();
  #causeMs = 0;

  constructor(site: AloneSite) {
    this.#site = site;
  }

  see(seen: Observation): string | undefined {
    const { nowMs, machines, isStopping } = this.#site;
    if (isMembershipChange(seen) || isStopping) this.#causeMs = nowMs;
    if (seen.seen !== "agent-call" && seen.seen !== "resource") return undefined;

    const service = serviceOf(seen.resource);
    const key = `${service} on ${seen.node.name}`;
    if (seen.seen === "resource") {
      if (seen.state === "stopped" && this.#healthy.delete(key)) this.#causeMs = nowMs;
      return undefined;
    }

    const { verb } = seen.call;
    const programs = machines.find((machine) => machine === seen.node)?.programs;
    const isSpoilt =
      programs?.troubleOf(service, verb) !== undefined || programs?.troubleOf(service, "monitor") !== undefined;
    if (verb === "monitor" && isSpoilt && (this.#healthy.has(key) || programs?.failsStop(service)))
      this.#causeMs = nowMs;
    if (verb === "start" || verb === "promote") {
      const allowsFailover = service === PROMOTABLE && verb === "start" && !isSpoilt && this.#isDependentStuck();
      if (!this.#tried.has(key + verb) || allowsFailover) this.#causeMs = nowMs;
      if (isSpoilt) this.#tried.add(key + verb);
      else this.#tried.delete(key + verb);
      if (isSpoilt) this.#healthy.delete(key);
      else this.#healthy.add(key);
    }
    if (verb !== "stop" && verb !== "demote") return undefined;

    if (isSpoilt) this.#causeMs = nowMs;
    const wasHealthy = verb === "stop" ? this.#healthy.delete(key) : this.#healthy.has(key);
    const quietMs = nowMs - this.#causeMs;
    return wasHealthy && quietMs > REACTION_MS
      ? `${verb} of ${key}, after ${Math.round(quietMs / 1_000)} quiet s`
      : undefined;
  }

  /** Whether a service that must run with the primary is down, and has failed to start on the primary's machine. */
  #isDependentStuck(): boolean {
    const { machines } = this.#site;
    const primary = machines.find((machine) => machine.state(PROMOTABLE) === "promoted");
    return Object.keys(NEEDS)
      .filter((service) => withPrerequisites(service).includes(PROMOTABLE))
      .filter((service) => machines.every((machine) => machine.state(service) !== "running"))
      .some((service) => this.#tried.has(`${service} on ${primary?.name}start`));
  }
}

/**
 * Violation: while neither the faults nor the members change, the pager hears twice of one failing start or promotion,
 * or of one outage, or the attempts do not slow down. Each attempt adds to the history.
 */
export class RetryFloods implements Checker {
  readonly name = "retry-floods";
  readonly sees = [...MEMBERSHIP, "agent-call", "alert-call"] as const;
  readonly #site: AloneSite;
  readonly #counts = new Map<string, number>();
  #steadySinceMs = 0;

  constructor(site: AloneSite) {
    this.#site = site;
  }

  see(seen: Observation): string | undefined {
    const { nowMs, faultChangedMs, machines } = this.#site;
    if (isMembershipChange(seen) || faultChangedMs > this.#steadySinceMs) {
      this.#steadySinceMs = nowMs;
      this.#counts.clear();
    }

    if (seen.seen === "alert-call" && seen.call.alert?.kind === "resource") {
      const { resource, node, operation, intervalMs } = seen.call.alert;
      // These belong to the recovery from a new failure of a service that has run.
      if (intervalMs > 0 || operation === "stop" || operation === "demote") return undefined;
      return this.#count(`alerts about ${operation} of ${serviceOf(resource)} on ${node}`, 1);
    }
    if (seen.seen !== "agent-call") return undefined;

    const { resource, node, call } = seen;
    if (call.verb !== "start" && call.verb !== "promote") return undefined;
    if (machines.find((machine) => machine === node)?.programs.troubleOf(resource, call.verb) === undefined)
      return undefined;
    const limit = EARLY_RETRIES + (2 * (nowMs - this.#steadySinceMs)) / LONGEST_DELAYS_MS[call.verb];
    return this.#count(`attempts to ${call.verb} ${resource} on ${node.name}`, limit);
  }

  #count(what: string, limit: number): string | undefined {
    const count = (this.#counts.get(what) ?? 0) + 1;
    this.#counts.set(what, count);
    return count > limit ? `${count} ${what}` : undefined;
  }
}
