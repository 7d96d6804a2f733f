// Translates graph actions into executor operations.

import { given } from "../../../kernel/objects.ts";
import { formatTransitionKey, operationKey } from "../../../model/cib/operation-key.ts";
import { parseIntervalMs } from "../../../model/values/duration.ts";
import { type Operation, sameParameters } from "../../operation.ts";
import { attributesOnNode, type GraphAction } from "../../transition.ts";

const META = "CRM_meta_";
/** Passed to scripts, but not an agent parameter. */
const FEATURE_SET = "crm_feature_set";

/** A meta attribute of an action. `name` has no `CRM_meta_` prefix, and underscores instead of dashes. */
export function metaOf(action: GraphAction, name: string): string | undefined {
  return action.attributes[`${META}${name}`];
}

/** The exit code that counts as success. */
export function targetRcOf(action: GraphAction): number {
  return wholeNumber(metaOf(action, "op_target_rc"));
}

export function intervalOf(action: GraphAction): number {
  return wholeNumber(metaOf(action, "interval"));
}

/**
 * Parses a positive integer; anything else is 0. The text can be arbitrary, because a parameter may be named like a
 * meta attribute, and a node would drop an operation with an invalid number.
 */
function wholeNumber(text: string | undefined): number {
  const number = Number(text);
  return Number.isSafeInteger(number) && number > 0 ? number : 0;
}

/** The operation that performs an action. Undefined for an action without a primitive. */
export function operationOf(action: GraphAction, transition: number, runId: string): Operation | undefined {
  const { primitive } = action;
  if (primitive === undefined) return undefined;

  const parameters: Record<string, string> = {};
  const meta: Record<string, string> = {};
  for (const [name, value] of Object.entries(attributesOnNode(action))) {
    if (name.startsWith(META)) meta[name.slice(META.length)] = value;
    else if (name !== FEATURE_SET) parameters[name] = value;
  }

  return {
    transitionKey: formatTransitionKey({
      action: action.id,
      transition,
      expectedResult: targetRcOf(action),
      coordinator: runId,
    }),
    // The graph's key may contain a clone instance number, which changes between plans.
    operationKey: operationKey(primitive.id, action.operation, intervalOf(action)),
    resource: {
      id: primitive.id,
      class: primitive.class,
      ...given({ provider: primitive.provider }),
      type: primitive.type,
    },
    action: action.operation,
    intervalMs: intervalOf(action),
    timeoutMs: wholeNumber(meta["timeout"]),
    startDelayMs: parseIntervalMs(delayText(meta["start_delay"])),
    parameters,
    meta,
  };
}

/** The graph has start_delay in milliseconds, without a unit. */
function delayText(text: string | undefined): string | undefined {
  return text !== undefined && /^\d+$/.test(text) ? `${text}ms` : text;
}

/** True if a pending operation can stand in for a wanted one. */
export function sameOperation(one: Operation, other: Operation): boolean {
  // Notifications differ in their content.
  if (one.action === "notify" || one.operationKey !== other.operationKey || one.action !== other.action) return false;
  if (one.resource.id !== other.resource.id || one.timeoutMs !== other.timeoutMs) return false;
  return sameParameters(one.parameters, other.parameters);
}

export function isProbe(action: GraphAction): boolean {
  return action.kind === "resource" && action.operation === "monitor" && intervalOf(action) === 0;
}
