// Folds a resource's operation history on one node into its state there.

import { OCF } from "../cib/ocf-codes.ts";
import { type Entry, isAssumed, isMigration, isProbe, isTelling, STATUS } from "./entries.ts";
import { hasAnswered, isDegraded, plainResult, type Scope, scopeOf, verdictOf } from "./verdict.ts";

export type Role = "Stopped" | "Started" | "Unpromoted" | "Promoted";

/** What a failure calls for, from the mildest to the most severe. */
const RECOVERIES = ["ignore", "demote", "restart", "restart-host", "block", "stop", "standby", "fence"] as const;
export type Recovery = (typeof RECOVERIES)[number];

/** What the configuration says about a resource's results. */
export interface Policy {
  readonly promotable: boolean;
  readonly managed: boolean;
  readonly hasExpired: (failure: Entry) => boolean;
  readonly recoveryOf: (failure: Entry) => Recovery;
}

export interface Replay {
  /** Stopped unless it is, or may be, active. */
  role: Role;
  /** Some entry tells whether it is active. */
  known: boolean;
  /** The most severe failure that has not been recovered from, or a cancelled start, which needs a stop too. */
  failed: { readonly entry: Entry; readonly recovery: Recovery } | undefined;
  /** The last failure that the policy ignores. */
  ignored: Entry | undefined;
  /**
   * The last failure that a retry cannot cure, and whether it excludes the resource from the node or from the whole
   * cluster.
   */
  excludes: { readonly entry: Entry; readonly scope: Scope } | undefined;
  /** The operation in flight. */
  pending: Entry | undefined;
  /** The last monitor, if it reported a degraded service. */
  degraded: Entry | undefined;
  /** The last result, if its monitor could not tell. */
  unknown: Entry | undefined;
  /** The failures that have not expired, recovered or not, and the probes that found the agent unusable. */
  readonly failures: Entry[];
  readonly expired: Entry[];
}

/** What an entry does to the role. "active" keeps an active role, and turns Stopped into Started. */
type Effect = Role | "active";

/** The role after an operation, by its verdict. A monitor that succeeds reports the role itself. */
const EFFECTS: ReadonlyMap<string, { pending?: Effect; succeeded?: Effect; failed: Effect }> = new Map([
  ["start", { pending: "Started", succeeded: "Started", failed: "active" }],
  ["stop", { succeeded: "Stopped", failed: "active" }],
  ["promote", { pending: "Promoted", succeeded: "Promoted", failed: "Promoted" }],
  ["demote", { succeeded: "Unpromoted", failed: "Unpromoted" }],
  // Only the target's history tells whether the resource has left.
  ["migrate_to", { succeeded: "Started", failed: "Started" }],
  ["migrate_from", { succeeded: "Started", failed: "Started" }],
]);

/** The recoveries that outlast a restart of the resource, until the failure is cleared or expires. */
const LASTING: ReadonlySet<Recovery> = new Set(["stop", "standby", "fence"]);

/** Computes the state. `entries` must be in order, as `entriesOf` returns them. */
export function replay(entries: readonly Entry[], policy: Policy): Readonly<Replay> {
  const state: Replay = {
    role: "Stopped",
    known: false,
    failed: undefined,
    ignored: undefined,
    excludes: undefined,
    pending: undefined,
    degraded: undefined,
    unknown: undefined,
    failures: [],
    expired: [],
  };

  for (const entry of entries) {
    if (!isTelling(entry)) continue;

    const verdict = verdictOf(entry, policy.managed);
    if (verdict !== "pending") state.unknown = isAssumed(entry) ? entry : undefined;

    if (verdict === "pending") applyPending(state, entry);
    else if (verdict === "unknown") applyEffect(state, "Stopped");
    else if (verdict === "succeeded") applySuccess(state, entry);
    else if (verdict === "cancelled") applyCancelled(state, entry);
    else if (policy.hasExpired(entry)) state.expired.push(entry);
    else if (verdict === "unusable") applyUnusable(state, entry);
    else applyFailure(state, entry, policy.recoveryOf(entry));

    if (!policy.managed && verdict === "failed" && isDemotedByHand(entry)) state.role = "Started";
  }

  if (policy.promotable && state.role === "Started") state.role = "Unpromoted";
  return state;
}

/** The monitor of a primary has found it running unpromoted. Unless the resource is managed, nothing may rely on it. */
function isDemotedByHand(entry: Entry): boolean {
  const isOfPrimary = entry.operation === "monitor" && entry.expected === OCF.promoted;
  return isOfPrimary && hasAnswered(entry) && plainResult(entry) === OCF.ok;
}

/** A missing agent excludes the node even with on-fail=ignore. */
function isMissingAgent({ status }: Entry): boolean {
  return status === STATUS.notInstalled;
}

function applyEffect(state: Replay, effect: Effect | undefined): void {
  if (effect === undefined) return;
  if (effect !== "active") state.role = effect;
  else if (state.role === "Stopped") state.role = "Started";
  state.known = true;
}

function applyPending(state: Replay, entry: Entry): void {
  applyEffect(state, EFFECTS.get(entry.operation)?.pending);
  // A monitor's failure is recorded beside its pending entry, not in its place.
  const hasEnded =
    entry.intervalMs > 0 &&
    state.failures.some(
      (failure) => failure.intervalMs === entry.intervalMs && failure.epochSeconds >= entry.epochSeconds,
    );
  if (!hasEnded) state.pending = entry;
}

function applySuccess(state: Replay, entry: Entry): void {
  applyEffect(state, successEffect(entry));
  state.degraded = entry.operation === "monitor" && isDegraded(entry) ? entry : undefined;
  if (state.role === "Stopped") state.pending = undefined;
  if (state.failed !== undefined && cures(entry, state.failed.entry, state.failed.recovery)) state.failed = undefined;
}

function successEffect(entry: Entry): Effect {
  const result = plainResult(entry);
  if (result === OCF.notRunning) return "Stopped";
  if (result === OCF.promoted) return "Promoted";
  return EFFECTS.get(entry.operation)?.succeeded ?? "active";
}

/**
 * Whether a success ends the need to recover from an earlier failure:
 * - Nothing ends a LASTING recovery, except that a stop makes the fence for a failed stop needless.
 * - A stopped resource needs no recovery, nor does one that was stopped, started, promoted or migrated since.
 * - A demote suffices only if the failure called for nothing more.
 * - A monitor ends only a failure of the same monitor. A probe also ends that of a live migration.
 */
function cures(success: Entry, failure: Entry, recovery: Recovery): boolean {
  if (LASTING.has(recovery))
    return recovery === "fence" && failure.operation === "stop" && success.operation === "stop";
  if (success.result === OCF.notRunning) return true;
  if (success.operation === "demote") return recovery === "demote";
  if (success.operation !== "monitor") return EFFECTS.has(success.operation);
  if (isMigration(failure.operation)) return isProbe(success);
  return failure.operation === "monitor" && failure.intervalMs === success.intervalMs;
}

/** A cancelled start may have left anything running, so a stop has to follow, whatever on-fail says. */
function applyCancelled(state: Replay, entry: Entry): void {
  applyEffect(state, "Started");
  state.degraded = undefined;
  if (state.failed === undefined || !LASTING.has(state.failed.recovery)) state.failed = { entry, recovery: "restart" };
}

function applyUnusable(state: Replay, entry: Entry): void {
  applyEffect(state, "Stopped");
  state.failures.push(entry);
  state.excludes = { entry, scope: "node" };
  if (state.failed !== undefined && !LASTING.has(state.failed.recovery)) state.failed = undefined;
}

function applyFailure(state: Replay, entry: Entry, recovery: Recovery): void {
  state.failures.push(entry);
  if (state.failed === undefined || RECOVERIES.indexOf(recovery) >= RECOVERIES.indexOf(state.failed.recovery)) {
    state.failed = { entry, recovery };
  }

  if (recovery === "ignore") state.ignored = entry;
  applyEffect(state, failureEffect(entry, recovery));
  const scope = recovery === "ignore" && !isMissingAgent(entry) ? undefined : scopeOf(entry);
  if (scope !== undefined && state.excludes?.scope !== "cluster") state.excludes = { entry, scope };
}

/**
 * The role to assume after a failure. An ignored failure counts as a success. Otherwise the resource counts as active,
 * even after a failed start, so that recovery stops it. A failed demote leaves it promoted only if it is blocked.
 */
function failureEffect(entry: Entry, recovery: Recovery): Effect {
  const { operation } = entry;
  const effects = EFFECTS.get(operation);
  const result = hasAnswered(entry) ? plainResult(entry) : undefined;
  // Even if the failure is ignored, no other copy may be promoted beside this one.
  const isPromoted = result === OCF.promoted || result === OCF.failedPromoted;
  if (recovery === "ignore") return effects?.succeeded ?? (isPromoted ? "Promoted" : "active");

  // With this recovery, the restart of the guest's machine or container stops the resource.
  if (operation === "stop" && recovery === "restart-host") return "Stopped";
  if (operation === "demote") return recovery === "block" ? "Promoted" : "Unpromoted";
  return isPromoted ? "Promoted" : (effects?.failed ?? "active");
}
