// Reads the fail counts and failed operations of a node from the status section.

import type { Element } from "../../kernel/cib/element.ts";
import { isPlainState } from "../../model/cib/ocf-codes.ts";
import { findNodeState } from "../../model/cib/status-section.ts";
import { historiesOf, isLastFailure, recordedResult } from "../../model/history/entries.ts";
import { DURATION } from "../../model/validate/values.ts";
import { parseIntervalMs } from "../../model/values/duration.ts";
import { transientPairs } from "../../services/attributes/edits.ts";
import { ToolError } from "../exit-codes.ts";

export interface Failure {
  /** As in the history: an instance of a unique clone has its number. */
  readonly resource: string;
  /** `monitor_10000`. Undefined for a count from before Pacemaker 1.1.17. */
  readonly operation: string | undefined;
}

/** `monitor_10000` for --operation and --interval; undefined for all operations. */
export function operationKey(name: string | undefined, interval = "0"): string | undefined {
  if (!DURATION.accepts(interval))
    throw new ToolError("usage", `"${interval}" is not an interval. Give one such as 10s.`);
  return name === undefined ? undefined : `${name}_${parseIntervalMs(interval)}`;
}

/** The attributes `fail-count-…` or `last-failure-…`. */
export function failureAttributes(cib: Element, node: string, kind: "fail-count" | "last-failure") {
  return transientPairs(cib, findNodeState(cib, node)?.attributes["id"] ?? "").flatMap(({ attributes }) => {
    const { name = "", value = "0" } = attributes;
    const [resource = "", operation] = name.slice(kind.length + 1).split("#");
    return name.startsWith(`${kind}-`) ? [{ resource, operation, name, value }] : [];
  });
}

/** The operations whose result was not the expected one. */
export function failedOperations(cib: Element, node: string): Failure[] {
  return historiesOf(findNodeState(cib, node)).flatMap(({ attributes: { id: resource = "" }, children }) =>
    children.flatMap((entry) => {
      const { operation, interval = "0" } = entry.attributes;
      // The history also records a probe as a failure if it merely finds the service running. Such a probe is left out.
      const isFinding = operation === "monitor" && interval === "0" && isPlainState(recordedResult(entry));
      return isLastFailure(entry) && !isFinding ? [{ resource, operation: `${operation}_${interval}` }] : [];
    }),
  );
}
