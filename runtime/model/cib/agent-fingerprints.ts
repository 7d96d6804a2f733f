// Fingerprints of resources and alerts, which change only if a change could make them unable to run, or unsafe.

import { childNamed, childrenNamed, type Element } from "../../kernel/cib/element.ts";
import { FAILURES_ONLY, HEARTBEAT, OUTAGE_ENDS, PROBLEMS } from "../edits/alert-kinds.ts";
import { isClone } from "./resources.ts";

export const AGENT_SECTIONS = ["resources", "rsc_defaults", "alerts"];
/** Elements that name an agent. */
const AGENT_USERS = new Set(["primitive", "template", "bundle", "alert"]);
const PROMOTION_META = new Set(["promotable", "promoted-max", "master-max"]);
const ALERT_META = [FAILURES_ONLY, OUTAGE_ENDS, PROBLEMS, HEARTBEAT];
/**
 * The only meta attributes that can make a resource or alert unable to run, or unsafe
 * (plugin-host/catalogue/use-check.ts).
 */
export const CHECKED_META: ReadonlySet<string> = new Set([
  "remote-node",
  "clone-max",
  ...PROMOTION_META,
  ...ALERT_META,
]);

/** The fingerprints of `configuration`, by id. Subtrees that it shares with `other` are skipped. */
export function agentFingerprints(configuration: Element, other: Element): Map<string, string> {
  // `clone` is the checked part of the enclosing clone, or null outside a clone.
  const prints = new Map<string, string>();
  const visit = (element: Element, clone: unknown): void => {
    // A clone may get its options of promotion from the defaults, or from a set of another resource.
    if (AGENT_USERS.has(element.name) || PROMOTION_META.has(element.attributes["name"] ?? ""))
      prints.set(element.attributes["id"] ?? "", JSON.stringify([clone, checkedPart(element)]));
    const inner = isClone(element)
      ? [element.name, ...childrenNamed(element, "meta_attributes").flatMap(checkedPart)]
      : clone;
    for (const child of element.children) visit(child, inner);
  };
  for (const section of AGENT_SECTIONS) {
    const shared = new Set(childNamed(other, section)?.children);
    for (const child of childNamed(configuration, section)?.children ?? []) if (!shared.has(child)) visit(child, null);
  }
  return prints;
}

/**
 * The parts of an element that enter its fingerprint. Of an operation only the name counts, and of meta attributes only
 * CHECKED_META.
 */
function checkedPart({ name, attributes, children }: Element): unknown[] {
  if (name === "op") return [attributes["name"]];
  if (name !== "meta_attributes") return [attributes, ...children.flatMap(checkedPart)];
  if (attributes["id-ref"] !== undefined) return [attributes];
  return children.filter((pair) => CHECKED_META.has(pair.attributes["name"] ?? "")).flatMap(checkedPart);
}
