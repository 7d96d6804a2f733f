// The meaning of the meta attributes that both the scheduler and other code need, with their defaults. Read them only
// through this file, so that the status and the explanations agree with what the cluster does. A value that is not
// valid counts as the default.

import { parseIntervalMs } from "../values/duration.ts";
import { type HealthColors, INFINITY, parseScore } from "../values/score.ts";
import { isTrue, parseBoolean, parseRole } from "../values/text.ts";

type Meta = ReadonlyMap<string, string>;

/** Whether a meta attribute with this value takes a resource out of the cluster's management. */
export function unmanages(name: string | undefined, value: string | undefined): boolean {
  return name === "is-managed" ? parseBoolean(value) === false : name === "maintenance" && isTrue(value);
}

/** Whether the resource has `is-managed=false` or `maintenance=true`. */
export function isUnmanagedBy(meta: Meta, name: "is-managed" | "maintenance"): boolean {
  return unmanages(name, meta.get(name));
}

/** Whether its meta attributes let the cluster manage a resource. Maintenance of its node or the cluster is separate. */
export function isManaged(meta: Meta): boolean {
  return !isUnmanagedBy(meta, "is-managed") && !isUnmanagedBy(meta, "maintenance");
}

/** The highest role that a `target-role` allows. Undefined if it allows all. */
export function roleLimitIn(targetRole: string | undefined): "Stopped" | "Unpromoted" | undefined {
  const role = parseRole(targetRole);
  return role === "Stopped" || role === "Unpromoted" ? role : undefined;
}

export function roleLimitOf(meta: Meta): "Stopped" | "Unpromoted" | undefined {
  return roleLimitIn(meta.get("target-role"));
}

/** INFINITY if there is none, as with 0. */
export function migrationThresholdOf(meta: Meta, colors?: HealthColors): number {
  const threshold = parseScore(meta.get("migration-threshold") ?? "0", colors) ?? 0;
  return threshold > 0 ? threshold : INFINITY;
}

/** 0 if failures never expire. */
export function failureTimeoutMsOf(meta: Meta): number {
  return parseIntervalMs(meta.get("failure-timeout"));
}

export function allowsUnhealthyNodes(meta: Meta): boolean {
  return isTrue(meta.get("allow-unhealthy-nodes"));
}

/** A group in a clone inherits the clone's `ordered`, like any other meta attribute. */
export function isOrderedGroup(meta: Meta): boolean {
  return parseBoolean(meta.get("ordered")) ?? true;
}
