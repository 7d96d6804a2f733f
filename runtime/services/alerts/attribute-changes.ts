// Which attributes of a node differ between two CIBs: those that last as long as it is in the cluster, and those of the configuration.
// What is the same object in both is not looked at.

import { childNamed, type Element } from "../../kernel/cib/element.ts";
import { configurationAt } from "../../model/cib/configuration.ts";
import type { Moment } from "../../model/cib/moment.ts";
import { nodeAttributes } from "../../model/cib/node-attributes.ts";
import { compareText } from "../../model/values/text.ts";
import { nodeState } from "../attributes/edits.ts";

/** An attribute with its new value; null: it is not set any more. */
export interface AttributeChange {
  readonly name: string;
  readonly value: string | null;
}

/** Where a node's attributes stand; of one that is in both, the latter counts. */
function homesOf(cib: Element, nodeId: string): readonly (Element | undefined)[] {
  const nodes = childNamed(childNamed(cib, "configuration"), "nodes");
  return [childNamed(nodes, "node", nodeId), childNamed(nodeState(cib, nodeId), "transient_attributes")];
}

/** What has changed of a node's attributes, by name. */
export function attributeChanges(before: Element, after: Element, nodeId: string, moment: Moment): AttributeChange[] {
  const oldHomes = homesOf(before, nodeId);
  const newHomes = homesOf(after, nodeId);
  if (oldHomes.every((home, at) => home === newHomes[at])) return [];
  const valuesOf = (cib: Element) => nodeAttributes(configurationAt(cib, moment), nodeId, nodeState(cib, nodeId));
  const old = valuesOf(before);
  const fresh = valuesOf(after);
  const changes: AttributeChange[] = [];
  for (const [name, value] of fresh) if (old.get(name) !== value) changes.push({ name, value });
  for (const name of old.keys()) if (!fresh.has(name)) changes.push({ name, value: null });
  return changes.sort((a, b) => compareText(a.name, b.name));
}
