// The scheduler's entry point: computes resource placement and the transition graph from a CIB and a time.
//
// It is a pure function: no clock, no I/O, no state between calls. The same document at the same second gives the same plan on every node, so a new coordinator
// continues where the last one left off.

import type { Element } from "../../kernel/cib/element.ts";
import { unpackCluster } from "./cluster.ts";
import { exportSchedule, planCluster } from "./plan.ts";
import type { Schedule, ScheduleOptions } from "./result.ts";

export function schedule(cib: Element, options: ScheduleOptions): Schedule {
  const cluster = unpackCluster(cib, options);
  planCluster(cluster);
  return exportSchedule(cluster);
}
