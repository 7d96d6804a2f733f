// Finds the properties and node attributes that a tool on a remote node changes, so that write-policy.ts can judge
// them. It compares the CIB before and after the edits, so neither the tool nor its syntax matters.

import { applyEdits } from "../../kernel/cib/edits.ts";
import {
  childNamed,
  childrenNamed,
  type Element,
  sameElement,
  sameElements,
  withChildren,
} from "../../kernel/cib/element.ts";
import type { CibEdit } from "../../kernel/messages.ts";
import { spreadsSecretReference } from "../../model/acl/secret-references.ts";
import { idOf } from "../../model/cib/elements.ts";
import { configSection, configuredNode, configuredNodes } from "../../model/cib/sections.ts";
import type { Write } from "./write-policy.ts";

/** The limit on empty sets plus copies of one name. With new ids, a single name could otherwise fill the CIB. */
const MAX_LEFTOVERS = 16;

/**
 * The writes that the edits amount to. Undefined, which refuses the edits, if they:
 * - change anything but properties and node attributes, where capacities count as attributes only on `ownNode`
 * - spread a reference to a secret, which a node would resolve as root
 * - exceed MAX_LEFTOVERS
 * - put a new name into one of the cluster's own sets
 */
export function editedValues(cib: Element, edits: readonly CibEdit[], ownNode: string): Write[] | undefined {
  const applied = applyEdits(cib, edits);
  if (!applied.ok) return undefined;

  const { cib: edited } = applied;
  const keepsNodes = configuredNodes(cib).every((entry) => {
    const kept = configuredNode(edited, idOf(entry));
    return kept !== undefined && sameElement(withChildren(entry, []), withChildren(kept, []));
  });
  if (!keepsNodes || !sameElements(otherSections(cib), otherSections(edited))) return undefined;
  if (spreadsSecretReference(cib, edited)) return undefined;

  const owners = [
    { node: undefined, before: configSection(cib, "crm_config"), after: configSection(edited, "crm_config") },
    ...configuredNodes(edited).map((after) => ({
      node: after.attributes["uname"] ?? idOf(after),
      before: configuredNode(cib, idOf(after)),
      after,
    })),
  ];

  const writes: Write[] = [];
  for (const { node, before, after } of owners.filter((owner) => owner.before !== owner.after)) {
    const added = pairsOnlyIn(after, before);
    for (const change of [...added, ...pairsOnlyIn(before, after)]) {
      const { name = "", value = "" } = change.pair.attributes;
      const isForeignCapacity = change.set.name === "utilization" && node !== ownNode;
      const isExcess = leftovers(after, name) > Math.max(MAX_LEFTOVERS, leftovers(before, name));
      if (isForeignCapacity || isExcess || entersClusterSet(before, change.set, name)) return undefined;
      writes.push({ node, name, value: added.includes(change) ? value : null });
    }
  }
  return writes;
}

function otherSections(cib: Element): Element[] {
  const sections = [...cib.children, ...(childNamed(cib, "configuration")?.children ?? [])];
  return sections.filter(({ name }) => !["configuration", "crm_config", "nodes"].includes(name));
}

/** The nvpairs, with their sets, that `owner` has and `other` lacks or has in another form. */
function pairsOnlyIn(owner: Element | undefined, other: Element | undefined): { set: Element; pair: Element }[] {
  const changed = owner?.children.filter((set) => !other?.children.includes(set)) ?? [];
  return changed.flatMap((set) => {
    const known = childNamed(other, set.name, idOf(set))?.children ?? [];
    const isKnown = (pair: Element) => known.includes(pair) || known.some((old) => sameElement(old, pair));
    return set.children.filter((pair) => !isKnown(pair)).map((pair) => ({ set, pair }));
  });
}

/** Whether a new name is put into a `systole-` set. The cluster creates and deletes those as a whole. */
function entersClusterSet(before: Element | undefined, set: Element, name: string): boolean {
  const pairs = childNamed(before, set.name, idOf(set))?.children ?? [];
  return idOf(set).startsWith("systole-") && !pairs.some(({ attributes }) => attributes["name"] === name);
}

/** Counts the pairs of this name, and the empty sets. */
function leftovers(owner: Element | undefined, name: string): number {
  const sets = owner?.children ?? [];
  const copies = sets.flatMap((set) => childrenNamed(set, "nvpair")).filter((pair) => pair.attributes["name"] === name);
  return copies.length + sets.filter(({ children }) => children.length === 0).length;
}
