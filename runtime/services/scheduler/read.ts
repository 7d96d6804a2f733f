// Reads a CIB into the observed state and its constraints, for those who need no plan.

import type { Element } from "../../kernel/cib/element.ts";
import type { Cluster } from "./compile/cluster.ts";
import { compile } from "./compile/compile.ts";
import { define } from "./define/define.ts";
import { observe } from "./observe/observe.ts";
import type { ScheduleOptions } from "./result.ts";

export function readCluster(cib: Element, options: ScheduleOptions): Cluster {
  return compile(observe(define(cib, options)));
}
