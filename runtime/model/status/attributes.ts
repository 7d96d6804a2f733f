// Formats node attributes for the status: filtered, grouped by value, and redacted.

import { REDACTED, redactPasswordsInValue } from "../embedded-passwords.ts";
import { oneLine } from "../one-line.ts";
import { isSecretName, resourceOfAttribute } from "../values/secret-name.ts";
import type { NodeStatus } from "./schema.ts";

/** The attributes that hold the cluster's own state. They are left out, because other parts of the status show it. */
const INTERNAL = /^(?:fail-count-|last-failure-|systole-|#(?!health)|(?:standby|maintenance|shutdown|terminate)$)/;

const MAX_VALUES = 3;
const MAX_NODES = 4;
const MAX_VALUE_CHARACTERS = 40;

export function redactedAttribute(name: string, value: string): string {
  const isSecret = value !== "" && isSecretName(name) && resourceOfAttribute(name) === undefined;
  return isSecret ? REDACTED : redactPasswordsInValue(value);
}

export function withRedactedAttributes(node: NodeStatus): NodeStatus {
  const entries = Object.entries(node.attributes).map(
    ([name, value]) => [name, redactedAttribute(name, value)] as const,
  );
  return { ...node, attributes: Object.fromEntries(entries) };
}

export interface AttributeRow {
  readonly name: string;
  /** "1000 on n1 n2; 0 on n3" */
  readonly text: string;
}

/** Sorted by name. `isFull`: do not abbreviate. */
export function attributeRows(nodes: readonly NodeStatus[], isFull: boolean): AttributeRow[] {
  const byName = new Map<string, Map<string, string[]>>();
  for (const node of nodes) {
    for (const [name, value] of Object.entries(node.attributes)) {
      if (INTERNAL.test(name)) continue;
      const byValue = byName.get(name) ?? new Map<string, string[]>();
      const shown = redactedAttribute(name, value);
      byName.set(name, byValue.set(shown, [...(byValue.get(shown) ?? []), node.name]));
    }
  }
  return [...byName]
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([name, byValue]) => ({ name, text: valuesText([...byValue], nodes.length, isFull) }));
}

type ValueOnNodes = readonly [value: string, nodes: readonly string[]];

/** The rarest value comes first: that is the promoted replica, or the node that has lost its network. */
function valuesText(values: readonly ValueOnNodes[], nodeCount: number, isFull: boolean): string {
  const sorted = values.toSorted(([, a], [, b]) => a.length - b.length);
  const shown = isFull ? sorted : sorted.slice(0, MAX_VALUES);
  const parts = shown.map(([value, nodes]) => {
    const isNamed = isFull || nodes.length <= MAX_NODES;
    const where = isNamed ? nodes.join(" ") : nodes.length === nodeCount ? "all nodes" : `${nodes.length} nodes`;
    return `${(isFull ? value : oneLine(value, MAX_VALUE_CHARACTERS)) || '""'} on ${where}`;
  });
  const more = sorted.length - shown.length;
  return [...parts, ...(more === 0 ? [] : [`${more} more`])].join("; ");
}
