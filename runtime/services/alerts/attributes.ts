// Finds the changes of node attributes, for the alerts about them.

import { childNamed, type Element } from "../../kernel/cib/element.ts";
import { configurationAt } from "../../model/cib/configuration.ts";
import type { Moment } from "../../model/cib/moment.ts";
import { nodeAttributes } from "../../model/cib/node-attributes.ts";
import { configuredNode } from "../../model/cib/sections.ts";
import { nodeState } from "../../model/cib/status-section.ts";
import { compareText } from "../../model/values/text.ts";

/** A null value means removed. */
interface AttributeChange {
  readonly name: string;
  readonly value: string | null;
}

/** Permanent, then transient attributes; the latter take precedence. */
function sourcesOf(cib: Element, nodeId: string): readonly (Element | undefined)[] {
  return [configuredNode(cib, nodeId), childNamed(nodeState(cib, nodeId), "transient_attributes")];
}

/** Diffs a node's permanent and transient attributes between two CIBs. Sorted by name. */
export function attributeChanges(before: Element, after: Element, nodeId: string, moment: Moment): AttributeChange[] {
  const oldSources = sourcesOf(before, nodeId);
  const newSources = sourcesOf(after, nodeId);
  if (oldSources.every((source, at) => source === newSources[at])) return [];
  const valuesOf = (cib: Element) => nodeAttributes(configurationAt(cib, moment), nodeId, nodeState(cib, nodeId));
  const old = valuesOf(before);
  const fresh = valuesOf(after);
  const changes: AttributeChange[] = [];
  for (const [name, value] of fresh) if (old.get(name) !== value) changes.push({ name, value });
  for (const name of old.keys()) if (!fresh.has(name)) changes.push({ name, value: null });
  return changes.sort((a, b) => compareText(a.name, b.name));
}
