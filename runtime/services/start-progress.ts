// Adds to the description of a pending start what its agent says that it waits for (`ctx.schedule.progress`).

import type { Element } from "../kernel/cib/element.ts";
import { readReport, reportAttribute } from "../model/records/resource-report.ts";
import { transientAttribute } from "./attributes/edits.ts";
import type { AwaitedOperation, OperationInFlight } from "./node-machine.ts";

/** A stopped resource has no report, so the `detail` during a start comes from that start. */
export function withProgress(
  { what, sinceMs, action, resource, node }: AwaitedOperation,
  cib: Element,
): OperationInFlight {
  const report = action === "start" ? transientAttribute(cib, `${node}`, reportAttribute(resource)) : undefined;
  const { detail } = readReport(report);
  return { what: detail === undefined ? what : `${what} (${detail})`, sinceMs };
}
