// Notes in a start record that an operation has begun and is not confirmed yet. If the node's process ends meanwhile,
// the next one reports the service as failed, because no monitor can tell that the operation will not take effect
// later. See "Unfinished operations" in README.md.

import { OCF, withoutDegradation } from "../../model/cib/ocf-codes.ts";
import { type AgentCall, type AgentOutcome, CRASH_PROBE, FENCED_PROBE } from "../calls.ts";
import { exitStatusOf, isNative } from "../executor/ocf.ts";
import { placementOf } from "../executor/placement-meta.ts";
import type { Attempt } from "./invocation.ts";
import { identityOf, type StartRecord, UNFINISHED_VERBS } from "./records.ts";

type Verb = NonNullable<StartRecord["unfinished"]>;

const NOUNS: Readonly<Record<Verb, string>> = {
  start: "start",
  stop: "stop",
  promote: "promotion",
  demote: "demotion",
  migrateTo: "migration",
  migrateFrom: "migration",
};

const ACTIVE: readonly number[] = [OCF.ok, OCF.promoted];

/** The exit codes with which a read-back confirms an operation. A confirmed stop ends the record. */
const GOALS: Readonly<Record<Verb, readonly number[]>> = {
  start: ACTIVE,
  stop: [],
  promote: [OCF.promoted],
  demote: [OCF.ok],
  migrateTo: [],
  migrateFrom: ACTIVE,
};

/** The call's verb, if it changes the service's state. */
export function changingVerb({ verb }: AgentCall): Verb | undefined {
  return UNFINISHED_VERBS.find((candidate) => candidate === verb);
}

/** What is still unfinished after a call that has reached the agent. */
export function unfinishedAfter(call: AgentCall, outcome: AgentOutcome, record: StartRecord): Verb | undefined {
  const { unfinished } = record;
  if (unfinished === undefined) return undefined;

  // A script verifies its own result. That of a plugin is read back, except at the source of a migration.
  const isReadBack = isNative(identityOf(call.resource.id, record.type)) && unfinished !== "migrateTo";
  const rc = withoutDegradation(exitStatusOf(outcome, false).rc);
  if (call.verb !== "monitor") return call.verb === unfinished && !isReadBack && rc === OCF.ok ? undefined : unfinished;

  // A read-back confirms only the operation's goal. Any other monitor comes after the failure was reported, and clears
  // the note if it finds that the service has survived.
  const confirming = isReadBack && call.intervalMs === 0 ? GOALS[unfinished] : ACTIVE;
  return confirming.includes(rc) ? undefined : unfinished;
}

/**
 * The result of a probe that finds a recorded service stopped after a crash of the node's process. As after a failed
 * monitor, a stop has to follow: the agent may not see what the service has left, such as its workers. Undefined if a
 * fence has ended all that, or the service is unmanaged and may have been stopped by hand.
 */
export function asDiedInCrash(call: AgentCall): Attempt | undefined {
  if (!(CRASH_PROBE in call.meta) || FENCED_PROBE in call.meta || placementOf(call).isUnmanaged) return undefined;
  const reason = "It had ended when the node's process returned from its crash.";
  return { outcome: { outcome: "exit", code: OCF.genericError, reason } };
}

/** The result of the first probe after the node's restart, for an operation that was left unfinished. */
export function asInterrupted(verb: Verb): Attempt {
  const code = verb === "promote" || verb === "demote" ? OCF.failedPromoted : OCF.genericError;
  const reason = `Its ${NOUNS[verb]} had not succeeded when the node's previous process ended.`;
  return { outcome: { outcome: "exit", code, reason } };
}
