// Clears the failed start of a file system whose disk was missing, once the node's preflight check finds the disk. That
// check tests whether the node could start a resource, without starting it.
//
// This is meant for a disk that comes up after its machine, and so has three limits:
// - The file system must have run nowhere while the disk was missing.
// - The failure must be recent. If the disk appears much later, somebody may be restoring it.
// - Each node gets one retry until the file system has run.

import type { Element } from "../../../kernel/cib/element.ts";
import { configurationAt } from "../../../model/cib/configuration.ts";
import { type Moment, momentAt } from "../../../model/cib/moment.ts";
import { agentOf, baseId } from "../../../model/cib/resources.ts";
import { nodeState, nodeStates } from "../../../model/cib/status-section.ts";
import { traitsOf } from "../../../model/plugins/traits.ts";
import { hasNotReadyIn, preflightOf, primitivesById } from "../../../model/records/preflight.ts";
import { failurePolicyOf } from "../../../model/status/configured.ts";
import type { ControllerContext } from "../effects.ts";
import { clearingEdits, type Failure, recoveredFailures, runsNowhere } from "./corrections.ts";

/** How long a failure counts as recent. A storage array can boot for ten minutes after a power cut. */
const LATE_DISK_MS = 15 * 60_000;

export class LateDisks {
  #seen: Element | undefined;
  /** The keys of the failures that a preflight has explained while their file system ran nowhere. */
  #awaited: ReadonlySet<string> = new Set();
  #retried: readonly Failure[] = [];

  clear(): void {
    this.#seen = undefined;
    this.#awaited = new Set();
    this.#retried = [];
  }

  /** Call when the cluster is idle. */
  reconcile(context: ControllerContext): void {
    const cib = context.writer.working;
    if (cib === this.#seen) return;
    this.#seen = cib;
    this.#retried = this.#retried.filter(({ resource }) => runsNowhere(cib, resource));
    if (this.#awaited.size === 0 && !nodeStates(cib).some(hasNotReadyIn)) return;

    const moment = momentAt(context.epochMs, context.config.timeZoneOffsetMinutes);
    const stateOf = ({ nodeId, resource }: Failure) =>
      preflightOf(cib, resource, nodeState(cib, nodeId)?.attributes["uname"] ?? "", moment).state;
    const awaited = recoveredFailures(cib)
      .filter((failure) => this.#mayRetry(failure, context.epochMs) && isMountFailure(cib, failure, moment))
      .filter((one) => this.#awaited.has(one.key) || (stateOf(one) === "not-ready" && runsNowhere(cib, one.resource)));
    this.#awaited = new Set(awaited.map(({ key }) => key));

    const arrived = awaited.filter((failure) => stateOf(failure) === "ready");
    if (arrived.length === 0) return;

    this.#retried = [...this.#retried, ...arrived];
    context.writer.write(arrived.flatMap((failure) => clearingEdits(cib, failure)));
    context.replan(`the disk of ${arrived[0]?.resource} has appeared`);
  }

  #mayRetry({ nodeId, resource, entry }: Failure, epochMs: number): boolean {
    const isRecent = epochMs - entry.epochSeconds * 1_000 <= LATE_DISK_MS;
    return isRecent && !this.#retried.some((one) => one.nodeId === nodeId && one.resource === resource);
  }
}

/**
 * Whether a file system has failed to start, with the default on-fail. With any other, the operator wants to decide.
 */
function isMountFailure(cib: Element, { resource, entry }: Failure, moment: Moment): boolean {
  const configuration = configurationAt(cib, moment);
  const primitive = primitivesById(configuration).get(baseId(resource));
  if (primitive === undefined || entry.operation !== "start") return false;

  const policy = failurePolicyOf(primitive, "start", configuration) ?? "restart";
  return policy === "restart" && traitsOf(agentOf(primitive), cib).supplies === "mount";
}
