// Adds to the failure of an agent's call what the host knows about its service, so that no agent needs code for that.

import { oneLine } from "../../model/one-line.ts";
import { LONGEST_TIMER_MS, unlessAborted, whenAborted, withDeadline } from "../../os/deadline.ts";
import type { AgentCall, AgentOutcome } from "../../services/calls.ts";

/** The longest wait for a cause, such as from a log file that hangs, because the wait delays recovery. */
const MAX_WAIT_MS = 100;
/**
 * How long before the deadline the service is diagnosed. At the deadline itself, the executor ends the operation
 * without waiting for the call's outcome.
 */
const DIAGNOSIS_LEAD_MS = 500;
/** The longest cause. It leaves room for a long path besides the quoted output. */
const MAX_CAUSE_CHARACTERS = 700;

/** The verbs whose failure fails the resource. A failed reload, for example, leaves it running. */
const CHANGES_OR_READS_STATE: ReadonlySet<AgentCall["verb"]> = new Set([
  "monitor",
  "start",
  "stop",
  "promote",
  "demote",
  "migrateTo",
  "migrateFrom",
]);

/** Resolves to a redacted clause, or to undefined if there is nothing to tell. */
export type DescribeService = () => Promise<string | undefined>;

function causeWithin(timeoutMs: number, describe: DescribeService): Promise<string | undefined> {
  return withDeadline(timeoutMs, (signal) => unlessAborted(describe(), signal)).then(
    (cause) => cause && oneLine(cause, MAX_CAUSE_CHARACTERS),
    () => undefined,
  );
}

function joined(reason: string | undefined, cause: string): string {
  return reason ? `${reason.replace(/\.$/, "")}; ${cause}` : cause;
}

/**
 * Appends the cause to an outcome that may be a failure. That includes "stopped", because only the executor knows
 * whether it was expected. `endsMs` is the call's deadline, by `performance.now()`.
 */
export async function withCause(
  { verb }: AgentCall,
  outcome: AgentOutcome,
  describe: DescribeService,
  endsMs: number,
): Promise<AgentOutcome> {
  const mayBeFailure =
    outcome.outcome === "error" ||
    (outcome.outcome === "state" && (outcome.state === "failed" || outcome.state === "stopped"));
  if (!mayBeFailure || !CHANGES_OR_READS_STATE.has(verb)) return outcome;

  const cause = await causeWithin(Math.min(MAX_WAIT_MS, (endsMs - performance.now()) / 2), describe);
  return cause === undefined ? outcome : { ...outcome, reason: joined(outcome.reason, cause) };
}

/** Looks at the service shortly before a call's deadline. */
export class TimeoutDiagnosis {
  #cause: string | undefined;

  watch(call: AgentCall, signal: AbortSignal, describe: DescribeService, onCause: (cause: string) => void): void {
    const leadMs = Math.min(DIAGNOSIS_LEAD_MS, call.timeoutMs / 2);
    if (!CHANGES_OR_READS_STATE.has(call.verb) || call.timeoutMs < DIAGNOSIS_LEAD_MS) return;

    const diagnose = async (): Promise<void> => {
      this.#cause = await causeWithin(leadMs, describe);
      if (this.#cause !== undefined && !signal.aborted) onCause(this.#cause);
    };
    const timer = setTimeout(() => void diagnose(), Math.min(call.timeoutMs - leadMs, LONGEST_TIMER_MS)).unref();
    whenAborted(signal, () => clearTimeout(timer));
  }

  /** The reason of a timeout, with the cause if one was found. */
  explain(reason: string): string {
    return this.#cause === undefined ? reason : joined(reason, this.#cause);
  }
}
