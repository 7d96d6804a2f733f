// The defaults of operations, and their inheritance from a resource template.

import type { Element } from "../kernel/cib/element.ts";
import { isUnpromotedRole, sameText } from "./values/text.ts";

/** Pacemaker's default, on which configurations that give an operation no timeout rely. */
export const DEFAULT_TIMEOUT_MS = 20_000;

/** Operations that never recur, whatever their interval. */
export const NOT_RECURRING: ReadonlySet<string> = new Set([
  ...["stop", "start", "demote", "promote", "reload-agent", "migrate_to", "migrate_from"],
]);

/** The template's operations for whose name and role the primitive has none, at any interval. */
export function inheritedOperations(ofPrimitive: readonly Element[], ofTemplate: readonly Element[]): Element[] {
  return ofTemplate.filter((offered) => !ofPrimitive.some((written) => overrides(written, offered)));
}

function overrides({ attributes: written }: Element, { attributes: offered }: Element): boolean {
  if (written["name"] !== offered["name"]) return false;
  return written["role"] === offered["role"] || (isOrdinaryRole(written["role"]) && isOrdinaryRole(offered["role"]));
}

function isOrdinaryRole(role: string | undefined): boolean {
  return role === undefined || sameText(role, "Started") || isUnpromotedRole(role);
}
