// Probes the resources that are managed again, before the cluster acts on them: an administrator may have started,
// stopped or promoted anything meanwhile. client/change/findings.ts predicts these probes for a preview.
//
// The status names what is unmanaged, so that the next coordinator notices the end too, whoever has cleared the flag.

import { statusOf } from "../../../kernel/cib/version.ts";
import { groupBy } from "../../../kernel/objects.ts";
import { isWholeCluster, nodeWord, resumedScope, unmanagedScope } from "../../../model/unmanaged-scope.ts";
import type { Cluster, Fact, Instance } from "../../scheduler/mod.ts";
import { readCluster } from "../../scheduler/read.ts";
import { reprobeEdits } from "../cleanup.ts";
import { type ControllerContext, configurationOf, executorNodes } from "../effects.ts";

/** The attribute of <status>, with the value of `unmanagedScope`. */
const UNMANAGED = "systole-unmanaged";

/** The recoveries that an operator has chosen with on-fail, and that only a cleanup ends. */
const LASTING = ["block", "stop", "standby", "fence"];

export interface Uncertain {
  readonly instance: Instance;
  readonly fact: Fact;
}

/**
 * The facts on online nodes that an administrator may have outdated in the `resumed` scope. A service may have been
 * moved off a node in maintenance, so it counts on all nodes.
 */
export function uncertainFacts(cluster: Cluster, resumed: readonly string[]): Uncertain[] {
  const isAll = resumed.some(isWholeCluster);
  const isOnResumed = ({ node }: Fact): boolean =>
    resumed.includes(nodeWord(node.id)) || (cluster.links.get(node)?.host?.active.some(isOnResumed) ?? false);
  const movable = new Set(
    cluster.instances.filter(({ active }) => active.some(isOnResumed)).map(({ primitive }) => primitive),
  );

  return cluster.instances.filter(isService).flatMap((instance) => {
    const isEverywhere = isAll || resumed.includes(instance.primitive.id) || movable.has(instance.primitive);
    return instance.facts
      .filter((fact) => fact.node.presence === "online" && fact.history !== undefined && !isDecided(fact))
      .filter((fact) => isEverywhere || isOnResumed(fact))
      .map((fact) => ({ instance, fact }));
  });
}

function isService({ primitive, service }: Instance): boolean {
  const runsInNode = primitive.agent.class === "stonith" || primitive.connectsTo !== undefined;
  return primitive.settings.managed && !service.orphan && !runsInNode;
}

/** A failure that no probe may erase. Only a successful stop or a fence ends the claim of a failed stop. */
function isDecided({ failed, excludes }: Fact): boolean {
  const hasOpenStop = failed?.failure.operation === "stop";
  return hasOpenStop || LASTING.includes(failed?.recovery ?? "") || excludes?.scope === "cluster";
}

/** Call it before each plan. */
export function probeResumed(context: ControllerContext): void {
  const { writer, config, epochMs } = context;
  const before = statusOf(writer.working).attributes[UNMANAGED] ?? "";
  const scope = unmanagedScope(configurationOf(context));
  if (scope === before) return;

  const resumed = resumedScope(before, scope);
  const { md5Hex, timeZoneOffsetMinutes = 0 } = config;
  const options = { nowEpochSeconds: Math.floor(epochMs / 1000), md5Hex, timeZoneOffsetMinutes };
  const facts = resumed.length === 0 ? [] : uncertainFacts(readCluster(writer.working, options), resumed);
  const byNode = groupBy(facts, ({ fact }) => fact.node.name);

  writer.write([
    ...executorNodes(context).flatMap((node) =>
      reprobeEdits(node, byNode.get(node.name)?.map(({ fact }) => fact.historyId) ?? [], context),
    ),
    { edit: "set", path: [{ name: "status" }], attributes: { [UNMANAGED]: scope === "" ? null : scope } },
  ]);
}
