// Finds the instances that run, but would not start again. Their preflight result is `ready` with a reason, because a
// promotion or a new address needs no start.

import type { Element } from "../../kernel/cib/element.ts";
import { configurationAt } from "../../model/cib/configuration.ts";
import type { Moment } from "../../model/cib/moment.ts";
import { commandLine } from "../../model/command-line.ts";
import { hasNotReady, preflightOf, primitivesById } from "../../model/records/preflight.ts";
import type { Fault } from "../../model/status/readiness-schema.ts";

/** `ids`: of primitives. Default: all. */
export function restartFaults(
  cib: Element,
  moment: Moment,
  nodes: readonly string[],
  ids?: readonly string[],
): Fault[] {
  const faults: Fault[] = [];
  for (const node of new Set(nodes)) {
    if (!hasNotReady(cib, node)) continue;

    for (const id of ids ?? primitivesById(configurationAt(cib, moment)).keys()) {
      const { state, reason } = preflightOf(cib, id, node, moment);
      if (state !== "ready" || reason === undefined) continue;

      const text = `${id} would not start again on ${node}: ${reason.replace(/\.?$/, ".")}`;
      faults.push({ code: "restart", node, text, command: commandLine("what-if") });
    }
  }
  return faults;
}
