// Stray copies: services that run on a node whose history says that they are stopped. A node records those that it
// finds in its preflight attribute (../preflight.ts).

import type { Static } from "typebox";
import * as Type from "typebox";
import type { Element } from "../../../kernel/cib/element.ts";
import { memoize } from "../../../kernel/objects.ts";
import { idOf } from "../../cib/elements.ts";
import { AWAITS_MIGRATION, entriesOf, FAILED_MIGRATION, historiesOf, isProbe } from "../../history/entries.ts";
import { readHistory } from "../../status/history.ts";
import { closed } from "../../values/schema.ts";
import { recordedStrays, type SightedState, type Stray } from "../preflight.ts";

/**
 * How far a search for stray copies goes. `light` starts no process unless there is a sign of the service. `full` asks
 * plugins and systemd units. `scripts` also asks scripts, whose monitors may write.
 */
export const STRAY_SCOPES = ["light", "full", "scripts"] as const;
export type StrayScope = (typeof STRAY_SCOPES)[number];

/** What one call asks. `maintenance` is like `full`, but the cluster's own copy counts too, and its role is wanted. */
export const STRAY_QUESTIONS = [...STRAY_SCOPES, "maintenance"] as const;
export type StrayQuestion = (typeof STRAY_QUESTIONS)[number];

export const MAX_STRAY_REASON_CHARACTERS = 200;

/** `unknown`: the agent was not asked, or gave no answer. */
export const strayFindingSchema = closed({
  state: Type.Enum(["running", "absent", "unknown"]),
  /** Only for the question `maintenance`, and if the agent tells. */
  isPromoted: Type.Optional(Type.Boolean()),
  /** What the agent has found. */
  reason: Type.Optional(Type.String({ maxLength: 4 * MAX_STRAY_REASON_CHARACTERS })),
});
export type StrayFinding = Static<typeof strayFindingSchema>;

/** Reads a history without its configuration: every role is told apart, and no failure expires. */
const HISTORY_CONTEXT = { promotable: true, failureTimeoutMs: 0, epochMs: 0, fencing: true };

/** What a history says of an instance that is at rest. */
export interface Settled {
  readonly state: SightedState;
  /** Of the last operation that could have changed the state. */
  readonly callId: number;
  readonly hasFailed: boolean;
}

/** Undefined if the instance has a pending operation, or takes part in a live migration. */
export const settledIn = memoize((history: Element): Settled | undefined => {
  if (AWAITS_MIGRATION in history.attributes || FAILED_MIGRATION in history.attributes) return undefined;

  const { role, failed } = readHistory(history, "", HISTORY_CONTEXT).activity;
  const last = entriesOf(history).findLast(({ operation, intervalMs }) => intervalMs === 0 && operation !== "notify");
  if (last === undefined || last.callId < 0) return undefined;

  const known = { callId: last.callId, hasFailed: failed };
  if (role !== "Stopped") return { state: role === "Promoted" ? "promoted" : "running", ...known };
  return failed || last.operation === "stop" || isProbe(last) ? { state: "stopped", ...known } : undefined;
});

/**
 * The stray copies in a <node_state> that still count. A record lapses with the next operation of its instance on that
 * node, without any write.
 */
export function straysIn(state: Element | undefined): Stray[] {
  const recorded = recordedStrays(state);
  if (recorded.length === 0) return [];

  const histories = new Map(historiesOf(state).map((history) => [idOf(history), history]));
  return recorded.filter(({ instance, callId }) => {
    const history = histories.get(instance);
    const settled = history && settledIn(history);
    return settled?.state === "stopped" && !settled.hasFailed && settled.callId === callId;
  });
}
