// Publishes what a pending start waits for, as the `detail` of the resource's report.

import { oneLine } from "../../model/one-line.ts";
import { MAX_DETAIL_CHARACTERS } from "../../model/records/resource-report.ts";
import type { AgentCall } from "../../services/calls.ts";
import type { InstanceDeps } from "./instance.ts";

/**
 * An empty detail withdraws the report. Only a start has any effect: during other operations, the report of the last
 * monitor must stay.
 */
export function progressReporter(
  { verb, resource }: AgentCall,
  { onReport }: Pick<InstanceDeps, "onReport">,
  redact: (text: string) => string,
): (detail: string) => void {
  return (detail) => {
    if (verb !== "start") return;
    onReport?.(resource.id, detail === "" ? undefined : { detail: oneLine(redact(detail), MAX_DETAIL_CHARACTERS) });
  };
}
