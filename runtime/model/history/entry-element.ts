// Writes an entry of the operation history. entries.ts reads it.

import type { Element } from "../../kernel/cib/element.ts";
import { ENTRY, type Entry } from "./entries.ts";

export interface NewEntry extends Omit<Entry, "expected" | "element"> {
  readonly id: string;
  readonly operationKey: string;
  /** It contains the expected exit code. */
  readonly transitionKey: string;
  readonly node: string;
  readonly reason: string;
  readonly execTimeMs: number;
  readonly queueTimeMs: number;
}

/** What Pacemaker records about the program that has written an entry. */
export interface Author {
  readonly origin: string;
  readonly featureSet: string;
}

/** `details`: the attributes that only some entries have, such as digests. */
export function entryElement(entry: NewEntry, author: Author, details?: Element["attributes"]): Element {
  // A literal, so that all entries share one hidden class. They make up most of a large CIB.
  const attributes = {
    id: entry.id,
    operation_key: entry.operationKey,
    operation: entry.operation,
    "crm-debug-origin": author.origin,
    crm_feature_set: author.featureSet,
    "transition-key": entry.transitionKey,
    "transition-magic": `${entry.status}:${entry.result};${entry.transitionKey}`,
    "exit-reason": entry.reason,
    on_node: entry.node,
    "call-id": `${entry.callId}`,
    "rc-code": `${entry.result}`,
    "op-status": `${entry.status}`,
    interval: `${entry.intervalMs}`,
    "last-rc-change": `${entry.epochSeconds}`,
    "exec-time": `${Math.round(entry.execTimeMs)}`,
    "queue-time": `${Math.round(entry.queueTimeMs)}`,
    ...details,
  };
  return { name: ENTRY, attributes, children: [] };
}
