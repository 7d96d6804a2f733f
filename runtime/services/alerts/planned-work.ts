// Decides whether an outage or a degradation is an expected effect of planned work, for the availability record, the
// alerts and the status. See docs/internals/replicated-state.md#planned-work.
//
// A trigger is a change on which the cluster acts (triggers.ts). A request is a planned trigger, such as a change of
// the configuration. A procedure is a command with several steps: `systole patch`, or a command that marks its
// resources with a lease.
//
// Each node follows its own copy of the CIB, so this works under a coordinator of any release.

import { childNamed, type Element } from "../../kernel/cib/element.ts";
import { baseId } from "../../model/cib/resources.ts";
import { prerequisitesOf } from "../../model/dependencies.ts";
import { nodeBeingPatched } from "../../model/records/patch-turn.ts";
import { leasedResources, ongoingWork, SLOW_POLL_MS } from "../../model/records/planned-work.ts";
import type { ClusterStatus } from "../../model/status/schema.ts";
import { type CibChange, readChange, type Trigger } from "./triggers.ts";

/** A change has had its effect once no operation has run for this long. */
const SETTLED_MS = 10_000;
/** How long a service may be down after a planned operation. The alerts wait as long for any stopped service. */
export const INTERRUPTION_MS = 30_000;
/**
 * How long a service may be degraded after a planned operation: a replica must catch up, and a monitor must see that.
 */
export const CATCH_UP_MS = 60_000;
/** The longest time that counts for a slow operation, a copy of data or a recovery. Each of them may hang for hours. */
export const SLOW_MS = 300_000;

export interface DegradedInstance {
  readonly resource: string;
  readonly node: string;
  readonly promoted: boolean;
}

export class PlannedWork {
  #cib: Element | undefined;
  #trigger: Trigger | undefined;
  /** The beginning and the latest activity of the current series of triggers and operations. A pause ends a series. */
  #beginEpochMs = 0;
  #activeEpochMs = 0;
  /** A resource has failed or a node was lost since the last request, so no effect counts as planned. */
  #hasFailed = false;
  #unseenLossEpochMs = Number.NEGATIVE_INFINITY;
  /** The last planned operation of each primitive. `isInterrupted`: the service may be down because of it. */
  readonly #affected = new Map<string, { endEpochMs: number; isInterrupted: boolean; copyEpochMs?: number }>();
  #ongoing: ReturnType<typeof ongoingWork> = { slow: [], copying: [] };
  /** When each primitive has failed, until it is started again. */
  readonly #failed = new Map<string, number>();

  /** Makes `trigger` the explanation of the operations that follow, unless the current trigger explains them better. */
  triggered(trigger: Trigger): void {
    const current = this.triggerAt(trigger.epochMs);
    // A planned stop removes the attributes that the stopped resource has set.
    if (current?.isPlanned && trigger.isRemoval && !trigger.isPlanned) return;
    // The changed resource may name a network interface that does not exist.
    if (current?.changesResources && trigger.isDeadLink) return;
    // A loss on one node explains more than a gain on another.
    const isLoss = current?.isPlanned === false && !current.isImprovement;
    if (isLoss && trigger.isImprovement && current.node !== trigger.node) return;

    if (current === undefined) this.#beginEpochMs = trigger.epochMs;
    // After a power cut, the nodes that boot more slowly belong to the same recovery.
    const isLateBoot = trigger.isReturn && trigger.epochMs - this.#unseenLossEpochMs < SLOW_MS;
    if (trigger.isPlanned && !isLateBoot) this.#hasFailed = false;
    this.#trigger = trigger;
    this.#activeEpochMs = trigger.epochMs;
  }

  cibChanged(cib: Element, epochMs: number): void {
    const before = this.#cib;
    if (childNamed(before, "configuration") !== childNamed(cib, "configuration")) this.#forgetFinished(epochMs);
    this.#cib = cib;
    if (before === undefined || before === cib) return;

    const { trigger, failures, operations } = readChange(before, cib);
    if (trigger !== undefined) this.triggered({ ...trigger, epochMs });
    for (const operation of operations) this.#follow(operation);
    for (const { resource, hasStarted, endEpochMs } of operations)
      if (hasStarted && endEpochMs > (this.#failed.get(resource) ?? 0)) this.#failed.delete(resource);
    this.#followOngoing(cib, epochMs);

    for (const id of failures.flat()) this.#failed.set(id, epochMs);
    this.#hasFailed ||= failures.length > 0;
    if (this.#hasFailed) this.#affected.clear();
  }

  /** Records that nodes were down unnoticed, as in a power cut. The CIB alone would show only their planned return. */
  foundUnseenLoss(epochMs: number): void {
    this.#unseenLossEpochMs = epochMs;
    this.#hasFailed = true;
    this.#affected.clear();
  }

  /**
   * The trigger on which the cluster was acting at that time. Undefined if there was none, as when a date rule applies.
   */
  triggerAt(epochMs: number): Trigger | undefined {
    return epochMs - this.#activeEpochMs > SETTLED_MS ? undefined : this.#trigger;
  }

  /** True if the resource or a prerequisite has failed and is not back. A request then does not explain its state. */
  isRecovering(resource: string, epochMs: number): boolean {
    if (this.#cib === undefined || this.#failed.size === 0) return false;
    const ids = [baseId(resource), ...prerequisitesOf(this.#cib, baseId(resource))];
    return ids.some((id) => epochMs - (this.#failed.get(id) ?? Number.NEGATIVE_INFINITY) < SLOW_MS);
  }

  /**
   * Takes the resources that have a running operation, and returns the primitives whose operation a request has caused.
   */
  plannedAmong(resources: readonly string[], epochMs: number): string[] {
    const ids = resources.map(baseId).filter((id) => this.#isRequested(id, epochMs));
    return this.triggerAt(epochMs - 2 * SLOW_POLL_MS) ? ids : ids.filter((id) => this.isCatchingUp(id, epochMs));
  }

  /**
   * True if planned work explains that the resource is down. A procedure does not extend the time for that: a service
   * that stays down is a failure, whatever the cause.
   */
  expectsOutage(resource: string, epochMs: number): boolean {
    if (this.isRecovering(resource, epochMs)) return false;
    return this.#isInterrupted(baseId(resource), epochMs) || this.#mayBeInProgress(baseId(resource), epochMs);
  }

  expectsDegradation({ resource, node, promoted }: DegradedInstance, epochMs: number): boolean {
    const id = baseId(resource);
    if (this.#mayBeInProgress(id, epochMs) || this.isCatchingUp(id, epochMs)) return true;

    // While a node is patched, its own instance may be degraded, and so may the primary, which lacks that replica. The
    // other replicas should be healthy.
    const patched = this.#patchedNode(epochMs);
    const isPatched = patched !== undefined && (promoted || patched === node);
    return this.#affected.has(id) && (isPatched || this.#leased(epochMs).includes(id));
  }

  /** Undefined unless planned work is under way. */
  status(epochMs: number): ClusterStatus["plannedWork"] {
    const ids = [...this.#affected.keys()];
    const isUnderWay = this.#hasProcedure(epochMs) || ids.some((id) => this.isCatchingUp(id, epochMs));
    if (this.#hasFailed || !isUnderWay) return undefined;

    return { interrupted: ids.filter((id) => this.#isInterrupted(id, epochMs)) };
  }

  /** True shortly after a planned operation of the primitive, or after the copy of data that followed it. */
  isCatchingUp(id: string, epochMs: number): boolean {
    const { endEpochMs = Number.NEGATIVE_INFINITY, copyEpochMs = endEpochMs } = this.#affected.get(id) ?? {};
    const lastEpochMs = this.#ongoing.copying.includes(id) ? epochMs : Math.max(endEpochMs, copyEpochMs);
    return epochMs - lastEpochMs < CATCH_UP_MS && epochMs - endEpochMs < SLOW_MS;
  }

  /**
   * Whether a request explains the operations of this primitive. It does not if anything has failed since the request.
   * Nor does it while the primitive recovers from an earlier failure, unless the request is the repair itself, such as
   * a cleanup.
   */
  #isRequested(id: string, epochMs: number): boolean {
    if (this.#hasFailed || !this.#trigger?.isPlanned) return false;
    return this.#trigger.isRepair === true || !this.isRecovering(id, epochMs);
  }

  /** Attributes a finished operation to the current trigger, and records its resource as affected if it was planned. */
  #follow({ resource, name, beginEpochMs, endEpochMs }: CibChange["operations"][number]): void {
    // After a planned start, the election may take a while, and the new primary waits for its first replica.
    const isElected = name === "promote" && this.isCatchingUp(resource, beginEpochMs);
    const trigger = isElected ? this.#trigger : this.triggerAt(beginEpochMs);
    if (trigger === undefined || endEpochMs < trigger.epochMs) return;
    this.#activeEpochMs = Math.max(this.#activeEpochMs, endEpochMs);
    if (name === "monitor" || !this.#isRequested(resource, endEpochMs)) return;

    const isDown = isElected || name === "stop" || name === "demote" || this.#isInterrupted(resource, beginEpochMs);
    const isInterrupted = isDown && !this.isRecovering(resource, endEpochMs);
    const lastEpochMs = Math.max(endEpochMs, this.#affected.get(resource)?.endEpochMs ?? 0);
    this.#affected.set(resource, { endEpochMs: lastEpochMs, isInterrupted });
  }

  /**
   * Tracks slow operations and copies of data. While a planned slow operation runs, it is assumed to end `SLOW_MS`
   * after its trigger. The same holds for the interrupted services that depend on its resource.
   */
  #followOngoing(cib: Element, epochMs: number): void {
    const before = this.#ongoing;
    this.#ongoing = ongoingWork(cib);
    for (const last of before.copying.flatMap((id) => this.#affected.get(id) ?? [])) last.copyEpochMs = epochMs;
    if (before.slow.join() === this.#ongoing.slow.join()) return;

    for (const last of this.#affected.values()) last.endEpochMs = Math.min(last.endEpochMs, epochMs);
    const endEpochMs = (this.#trigger?.epochMs ?? 0) + SLOW_MS;
    const slow = new Set(epochMs < endEpochMs ? this.plannedAmong(this.#ongoing.slow, epochMs) : []);
    if (slow.size === 0) return;

    const interrupted = this.status(epochMs)?.interrupted ?? [];
    const waiting = interrupted.filter((id) => [...prerequisitesOf(cib, id)].some((other) => slow.has(other)));
    for (const id of [...slow, ...waiting])
      this.#affected.set(id, { endEpochMs, isInterrupted: !this.isRecovering(id, epochMs) });
  }

  #forgetFinished(epochMs: number): void {
    for (const [id, failedEpochMs] of this.#failed) if (epochMs - failedEpochMs >= SLOW_MS) this.#failed.delete(id);
    if (this.#hasProcedure(epochMs)) return;
    for (const id of this.#affected.keys()) if (!this.isCatchingUp(id, epochMs)) this.#affected.delete(id);
  }

  /**
   * True if a planned operation of the primitive may be running. The CIB shows an operation only when it has ended, but
   * other instances may be affected before that.
   */
  #mayBeInProgress(id: string, epochMs: number): boolean {
    const trigger = this.triggerAt(epochMs);
    if (trigger === undefined || !this.#isRequested(id, epochMs)) return false;
    if ((this.#affected.get(id)?.endEpochMs ?? 0) >= trigger.epochMs) return false;

    // A stream of unrelated changes must not excuse a fault for ever.
    return epochMs - this.#beginEpochMs < CATCH_UP_MS || this.#hasProcedure(epochMs);
  }

  #isInterrupted(id: string, epochMs: number): boolean {
    const last = this.#affected.get(id);
    return last?.isInterrupted === true && epochMs - last.endEpochMs < INTERRUPTION_MS;
  }

  #hasProcedure(epochMs: number): boolean {
    return this.#patchedNode(epochMs) !== undefined || this.#leased(epochMs).length > 0;
  }

  #patchedNode(epochMs: number): string | undefined {
    return this.#cib && nodeBeingPatched(this.#cib, epochMs);
  }

  /** The resources that a procedure has marked with a lease which has not expired. */
  #leased(epochMs: number): string[] {
    return this.#cib === undefined ? [] : leasedResources(this.#cib, epochMs);
  }
}
