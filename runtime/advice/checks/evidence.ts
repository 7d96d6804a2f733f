// Notes the gaps in the evidence for a failover: files that differ between nodes, and services that no drill (a test
// move to a standby) has proven.

import type { Element } from "../../kernel/cib/element.ts";
import { groupBy } from "../../kernel/objects.ts";
import { configurationAt } from "../../model/cib/configuration.ts";
import type { Moment } from "../../model/cib/moment.ts";
import { soleHost } from "../../model/edits/move.ts";
import { runnableOn } from "../../model/records/preflight/targets.ts";
import { primitivesById } from "../../model/records/preflight.ts";
import { isConnection } from "../../model/status/kinds.ts";
import type { Evidence } from "../../model/status/readiness-schema.ts";
import { topOf } from "../../model/status/resources.ts";
import type { ClusterStatus } from "../../model/status/schema.ts";
import type { Problem } from "../problem.ts";
import { type Comparison, fileFaults, summariesOf } from "../standbys/comparisons.ts";
import { faultProblem, problem } from "../table.ts";

/** The problems that the readiness assessment would derive from these comparisons of files. */
export function comparisonProblems(comparisons: readonly Comparison[]): Problem[] {
  return [...fileFaults(comparisons).map(faultProblem), ...differenceProblems(summariesOf(comparisons, "difference"))];
}

export function differenceProblems(differences: Evidence["differences"]): Problem[] {
  return differences.map(({ resource, node, text }) => problem("files-differ", resource, node, text));
}

/**
 * One problem that lists the services without a successful drill. Only services that a drill can move count: they run
 * or are promoted on one node, and another online node may run them.
 */
export function unprovenServices(cib: Element, status: ClusterStatus, moment: Moment): Problem[] {
  const proofs = status.readiness?.evidence?.proofs;
  if (proofs === undefined) return [];

  const proven = new Set(proofs.map(({ resource }) => resource));
  const primitives = [...primitivesById(configurationAt(cib, moment)).values()];
  const services = groupBy(
    primitives.filter(({ config }) => config.attributes["class"] !== "stonith"),
    (primitive) => topOf(primitive).id,
  );
  const nodes = status.nodes
    .filter(({ state, connection }) => state === "online" && connection?.bundle === undefined)
    // "lasting": a temporary ban, such as that of a move, does not exclude the node.
    .map(({ name }) => ({ name, mayRun: runnableOn(cib, name, moment, "lasting") }));

  const unproven = status.resources.filter((resource) => {
    const parts = services.get(resource.id);
    if (parts === undefined || isConnection(resource) || parts.some(({ id }) => proven.has(id))) return false;

    const home = soleHost(status, resource.id);
    return home !== undefined && nodes.some(({ name, mayRun }) => name !== home && parts.every(mayRun));
  });
  return unproven.length === 0
    ? []
    : [
        problem(
          "unproven",
          unproven.map(({ id }) => id),
        ),
      ];
}
