// The fields for the timeouts of a primitive's operations. Each is named as `--op` names its operation.

import { childNamed, childrenNamed, type Element } from "../../kernel/cib/element.ts";
import { given } from "../../kernel/objects.ts";
import { adviceOf } from "../../model/edits/advised-timeouts.ts";
import { OPERATION_NAMES } from "../../model/edits/operation-syntax.ts";
import { parseIntervalMs } from "../../model/values/duration.ts";
import type { Field } from "./fields.ts";

const DESCRIPTIONS: Readonly<Record<string, string>> = {
  start: "A start that takes longer has failed.",
  stop: "A stop that takes longer gets its node fenced.",
};

/** One field each for start and stop, and for the other operations that the primitive configures. */
export function timeoutFields(primitive: Element): Field[] {
  const operations = childrenNamed(childNamed(primitive, "operations"), "op").filter(({ attributes }) =>
    OPERATION_NAMES.includes(attributes["name"] ?? ""),
  );
  const hasOneMonitor = operations.filter(isMonitor).length === 1;
  const byName = new Map<string, Element | undefined>([
    ["start", undefined],
    ["stop", undefined],
  ]);
  for (const operation of operations) byName.set(nameOf(operation, hasOneMonitor), operation);

  return [...byName].map(([name, operation]) => {
    const timeout = operation?.attributes["timeout"];
    const isAdvised = operation !== undefined && adviceOf(operation) !== undefined;
    const details = given(isAdvised ? { default: timeout } : { value: timeout });
    return {
      name,
      label: `${name} timeout`,
      description: DESCRIPTIONS[name] ?? "",
      type: "duration",
      required: false,
      ...details,
    };
  });
}

export function isMonitor({ attributes }: Element): boolean {
  return attributes["name"] === "monitor" && parseIntervalMs(attributes["interval"]) > 0;
}

/** The name of an operation's field. A sole monitor is named without its interval, which the same edit may change. */
function nameOf(operation: Element, hasOneMonitor: boolean): string {
  const { name = "", interval = "0s", role } = operation.attributes;
  if (name !== "monitor" || (hasOneMonitor && isMonitor(operation))) return name;
  return `monitor interval=${interval}${role === "Promoted" || role === "Master" ? " role=Promoted" : ""}`;
}
