// Operations with their defaults: timeout, start delay, role and failure policy.

import { childNamed, type Element } from "../../../kernel/cib/element.ts";
import { flatMap, sortInPlace } from "../../../kernel/objects.ts";
import { valuesOf } from "../../../model/cib/attribute-sets.ts";
import { DEFAULT_TIMEOUT_MS } from "../../../model/operations.ts";
import { parseIntervalMs } from "../../../model/values/duration.ts";
import { parseInstant } from "../../../model/values/iso8601.ts";
import { compareText, parseBoolean, parseRole } from "../../../model/values/text.ts";
import type { Environment, NodeValues, OnFail, Operation, Primitive } from "./definitions.ts";
import { parametersOf } from "./parameters.ts";
import { choiceOf } from "./settings.ts";

/** An <op> with the old name "migrate" configures both. */
const MIGRATIONS = new Set(["migrate_to", "migrate_from"]);
const POLICIES = ["ignore", "block", "stop", "demote", "restart", "fence", "standby", "restart-container"] as const;

/** The configured operation, or one made of the defaults. */
export function operationOf(
  environment: Environment,
  primitive: Primitive,
  name: string,
  intervalMs: number,
  node?: NodeValues,
): Operation {
  const configured =
    findOperation(primitive.operations, name, intervalMs) ??
    (MIGRATIONS.has(name) ? findOperation(primitive.operations, "migrate", intervalMs) : undefined);
  // Only a fence device's parameters, which may differ by node, affect an operation.
  const variesByNode = node !== undefined && primitive.isFenceDevice && primitive.hasParameterRules;

  // A probe takes its default timeout from the primitive's monitors, and a demotion its default on-fail.
  const borrows = isProbe({ name, intervalMs }) || name === "demote";
  if (configured?.name === name && !borrows && !variesByNode) return configured;

  const slot = { name, intervalMs, element: configured?.element };

  // An operation that consists only of defaults is the same for most primitives, so they share one object.
  const isPlain = !primitive.isFenceDevice && primitive.hostedBy === undefined;
  const isCommon = isPlain && configured === undefined && intervalMs === 0 && name !== "demote";
  const shared = isCommon ? environment.shared.operations : undefined;
  const borrowed = borrowedTimeout(primitive, slot);
  const key = borrowed === undefined ? name : `${name} ${borrowed}`;

  const operation = shared?.get(key) ?? withDefaults(environment, primitive, slot, node);
  shared?.set(key, operation);
  return operation;
}

export function dependsOnTime({ meta }: Operation): boolean {
  return meta.has("interval-origin");
}

/** Reads a primitive's <op> elements. It is called while `primitive.operations` is still empty. */
export function readOperations(environment: Environment, primitive: Primitive): Operation[] {
  const lists = primitive.element.children.filter(({ name }) => name === "operations");
  const elements = flatMap(lists, (list) => environment.ruleInput.resolve(list)?.children ?? []);

  return elements
    .filter(({ name }) => name === "op")
    .map((element) => {
      const { name = "", interval } = element.attributes;
      return withDefaults(environment, primitive, { name, intervalMs: parseIntervalMs(interval), element });
    });
}

/** The operation with this name and interval. An enabled one is preferred to a disabled one. */
export function findOperation(
  operations: readonly Operation[],
  name: string,
  intervalMs: number,
): Operation | undefined {
  let disabled: Operation | undefined;
  for (const operation of operations) {
    if (operation.name !== name || operation.intervalMs !== intervalMs) continue;
    if (operation.enabled) return operation;
    disabled ??= operation;
  }
  return disabled;
}

type Slot = Pick<Operation, "name" | "intervalMs" | "element">;

function isProbe({ name, intervalMs }: Slot): boolean {
  return name === "monitor" && intervalMs === 0;
}

function withDefaults(environment: Environment, primitive: Primitive, slot: Slot, node?: NodeValues): Operation {
  const { name, intervalMs, element } = slot;
  const meta = writtenMeta(environment, primitive, slot);
  // Starting or probing a fence device runs its monitor action.
  const runsMonitor = primitive.isFenceDevice && (name === "start" || isProbe(slot));
  const override = runsMonitor ? parametersOf(environment, primitive, node).get("pcmk_monitor_timeout") : undefined;
  const timeoutMs = parseIntervalMs(override ?? meta.get("timeout")) || DEFAULT_TIMEOUT_MS;
  const startDelayMs = startDelayOf(environment, meta, intervalMs);

  meta.set("timeout", `${timeoutMs}`);
  if (startDelayMs !== undefined) meta.set("start-delay", `${startDelayMs}`);
  if (intervalMs > 0) meta.set("interval", `${intervalMs}`);
  else meta.delete("interval");

  if (name === "demote" && !meta.has("on-fail")) inheritPromotedPolicy(primitive, meta);
  if (!isPolicyAllowed(slot, meta)) meta.delete("on-fail");

  const { role: writtenRole, enabled } = element?.attributes ?? {};
  const role = parseRole(writtenRole);
  return {
    name,
    intervalMs,
    role,
    timeoutMs,
    onFail: policyOf(environment, primitive, name, meta.get("on-fail")),
    enabled: (parseBoolean(enabled) ?? true) && (writtenRole === undefined || role !== undefined),
    meta,
    startDelayMs: startDelayMs ?? 0,
    element,
  };
}

/**
 * The meta attributes of an operation. By precedence: the attributes of the <op>, its meta attributes, for a probe the
 * monitor's timeout, and the defaults.
 */
function writtenMeta(environment: Environment, primitive: Primitive, slot: Slot): Map<string, string> {
  const meta = new Map<string, string>();
  const attributes = slot.element?.attributes ?? {};
  for (const name of sortInPlace(Object.keys(attributes), compareText))
    if (name !== "id") meta.set(name, attributes[name] ?? "");

  const addSets = (owner: Element | undefined): void => {
    if (owner === undefined || owner.children.length === 0) return;
    const { nowEpochSeconds, zoneMinutes, resolve, changesAt } = environment.ruleInput;
    const { class: resourceClass, provider, type } = primitive.agent;
    const input = { nowEpochSeconds, zoneMinutes, resolve, changesAt, resourceClass, provider, type, operation: slot };
    valuesOf(owner, "meta_attributes", input).forEach((value, name) => {
      if (!meta.has(name)) meta.set(name, value);
    });
  };

  addSets(slot.element);
  const borrowed = borrowedTimeout(primitive, slot);
  if (borrowed !== undefined && !meta.has("timeout")) meta.set("timeout", borrowed);
  addSets(childNamed(environment.configuration, "op_defaults"));
  return meta;
}

/** A probe has the timeout of the most frequent monitor. */
function borrowedTimeout({ operations }: Primitive, slot: Slot): string | undefined {
  if (!isProbe(slot)) return undefined;

  let lender: Operation | undefined;
  for (const operation of operations) {
    const { name, intervalMs, enabled } = operation;
    if (name !== "monitor" || intervalMs === 0 || !enabled) continue;
    if (lender === undefined || intervalMs < lender.intervalMs) lender = operation;
  }
  return lender?.element?.attributes["timeout"];
}

function startDelayOf({ ruleInput }: Environment, meta: Map<string, string>, intervalMs: number): number | undefined {
  const delay = meta.get("start-delay");
  if (delay !== undefined) return parseIntervalMs(delay);

  const origin = meta.get("interval-origin");
  const originEpochSeconds = origin === undefined ? undefined : parseInstant(origin, ruleInput.zoneMinutes);
  if (originEpochSeconds === undefined || intervalMs < 1000) return undefined;
  const intervalSeconds = Math.round(intervalMs / 1000);
  const sinceSeconds = (ruleInput.nowEpochSeconds - originEpochSeconds) % intervalSeconds;
  return (sinceSeconds <= 0 ? Math.abs(sinceSeconds) : intervalSeconds - sinceSeconds) * 1000;
}

/** Another demotion would not help, and a failed one that was ignored would let a second copy be promoted. */
const NOT_INHERITED: ReadonlySet<string> = new Set(["demote", "ignore", "nothing"]);

/** A failed demotion is treated like a failure in the promoted role. */
function inheritPromotedPolicy({ operations }: Primitive, meta: Map<string, string>): void {
  for (const { name, role, intervalMs, enabled, element } of operations) {
    const policy = element?.attributes["on-fail"];
    if (name !== "monitor" || role !== "Promoted" || intervalMs === 0 || !enabled) continue;
    if (policy !== undefined && !NOT_INHERITED.has(policy.toLowerCase())) meta.set("on-fail", policy);
  }
}

function isPolicyAllowed({ name, intervalMs }: Slot, meta: Map<string, string>): boolean {
  const policy = meta.get("on-fail")?.toLowerCase();
  if (policy === "stop") return name !== "stop";
  if (policy !== "demote") return true;
  return name === "promote" || (name === "monitor" && intervalMs > 0 && parseRole(meta.get("role")) === "Promoted");
}

/** The on-fail policy in effect. `text` is the configured one. */
function policyOf({ properties }: Environment, { hostedBy }: Primitive, name: string, text?: string): OnFail {
  const policy = text === "nothing" ? "ignore" : choiceOf(POLICIES, text);
  if (policy === "fence" && !properties.fencingEnabled) return "stop";
  // A node in standby would still have to stop the resource.
  const isFutile = policy === "standby" && name === "stop";
  if (policy !== undefined && policy !== "restart-container" && !isFutile) return policy;

  if (hostedBy !== undefined) return "restart-container";
  if (name === "stop") return properties.fencingEnabled ? "fence" : "block";
  return "restart";
}
