// The entry point for those who need no plan: reads a CIB into the observed state and its constraints, and answers
// questions about them. Its types are in mod.ts.

import type { Element } from "../../kernel/cib/element.ts";
import type { Cluster } from "./compile/cluster.ts";
import { compile } from "./compile/compile.ts";
import { define } from "./define/define.ts";
import type { ReadOptions } from "./define/definitions.ts";
import { observe } from "./observe/observe.ts";

export { isWithheld } from "./compile/tickets.ts";
export { changeOf, currentDigests } from "./define/changes.ts";
export { define } from "./define/define.ts";
export { operationOf } from "./define/operations.ts";
export { parametersOf } from "./define/parameters.ts";
export { failCountsOn, NO_FAILURES } from "./observe/fail-counts.ts";
export { unlistedGuests } from "./observe/inventory.ts";
export { observe } from "./observe/observe.ts";
export { copiesOf, factOn, hasStandbyAttribute, isFenceable, roleOf } from "./observe/queries.ts";

export function readCluster(cib: Element, options: ReadOptions): Cluster {
  return compile(observe(define(cib, options)));
}
