// Identifies passive transient attributes: those in which agents report and exchange state. They change constantly, and
// affect scheduling only if a rule or colocation names them.

import { childNamed, type Element, withChildren } from "../kernel/cib/element.ts";
import { memoize } from "../kernel/objects.ts";
import { PLANNED_PREFIX } from "./records/planned-work.ts";
import { PREFLIGHT_ATTRIBUTE } from "./records/preflight.ts";
import { REPORT_PREFIX, VETOES_ATTRIBUTE } from "./records/resource-report.ts";
import { RETRY_PREFIX } from "./records/retries.ts";

/** The XML attributes by which a configuration names a node attribute. */
const REFERENCES = ["attribute", "score-attribute", "node-attribute"];

const distinctReferences = memoize((configuration: Element) => [...new Set(referencesIn(configuration))]);

/** In lower case. */
function referencesIn(part: Element): readonly string[] {
  const own = REFERENCES.flatMap((name) => part.attributes[name]?.toLowerCase() ?? []);
  return [...own, ...part.children.flatMap(referencesIn)];
}

/** True if the configuration names the attribute. `name` is in lower case. */
export function isReferredTo(name: string, cib: Element): boolean {
  const configuration = childNamed(cib, "configuration") ?? cib;
  const known = distinctReferences(configuration);
  // With rsc-pattern, "%1" stands for a part of a resource's id.
  return known.some((reference) => {
    const at = reference.indexOf("%");
    return at < 0 ? name === reference : name.startsWith(reference.slice(0, at));
  });
}

/** True if a transient <nvpair> is passive, and the configuration does not name it. */
export function isPassiveAttribute({ attributes: { name = "" } }: Element, cib: Element): boolean {
  return isBookkeeping(name) && !isReferredTo(name.toLowerCase(), cib);
}

/** True if a <node_state> has passive attributes that the configuration does not name. */
export function hasPassiveAttributes(state: Element, cib: Element): boolean {
  const sets = childNamed(state, "transient_attributes")?.children ?? [];
  return sets.some((set) => set.children.some((pair) => isPassiveAttribute(pair, cib)));
}

/**
 * Removes the passive attributes that the configuration does not name from a <node_state>, and the sets that become
 * empty.
 */
export function withoutPassiveAttributes(state: Element, cib: Element): Element {
  const pruned = (part: Element): Element[] => {
    if (part.name === "nvpair") return isPassiveAttribute(part, cib) ? [] : [part];
    const children = part.children.flatMap(pruned);
    return children.length === 0 ? [] : [withChildren(part, children)];
  };
  return withChildren(
    state,
    state.children.flatMap((child) => (child.name === "transient_attributes" ? pruned(child) : [child])),
  );
}

/**
 * Attributes in which monitors, preflights, procedures and replicated agents keep their state. They change all the
 * time, so they cause no attribute alerts.
 */
export function isBookkeeping(attribute: string): boolean {
  return (
    attribute.startsWith(REPORT_PREFIX) ||
    attribute.startsWith(PLANNED_PREFIX) ||
    attribute.startsWith(RETRY_PREFIX) ||
    attribute === PREFLIGHT_ATTRIBUTE ||
    attribute === VETOES_ATTRIBUTE ||
    attribute.startsWith("replication-")
  );
}
