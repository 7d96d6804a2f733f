// Probes the resources that are managed again, before the cluster acts on them: an administrator may have started,
// stopped or promoted anything meanwhile. client/change/findings.ts predicts these probes for a preview.
//
// The status names what is unmanaged, so that the next coordinator notices the end too, whoever has cleared the flag.

import type { Element } from "../../../kernel/cib/element.ts";
import { statusOf, stepOf } from "../../../kernel/cib/version.ts";
import type { CibEdit } from "../../../kernel/messages.ts";
import { groupBy } from "../../../kernel/objects.ts";
import { idOf } from "../../../model/cib/elements.ts";
import { baseId } from "../../../model/cib/resources.ts";
import { nodeStates } from "../../../model/cib/status-section.ts";
import { isLastOperation } from "../../../model/history/entries.ts";
import { REPROBE } from "../../../model/history/stop-rules.ts";
import { isWholeCluster, nodeWord, resumedScope, unmanagedScope } from "../../../model/unmanaged-scope.ts";
import type { Cluster, Fact, Instance } from "../../scheduler/mod.ts";
import { readCluster } from "../../scheduler/read.ts";
import { reprobeEdits } from "../cleanup.ts";
import { type ControllerContext, configurationOf, executorNodes } from "../effects.ts";
import { activeResources, historyPath } from "../status/history.ts";
import { isDown } from "../status/node-states.ts";

/** The attribute of <status>, with the words of `unmanagedScope` and `heldByNodes`. */
const UNMANAGED = "systole-unmanaged";

export interface Uncertain {
  readonly instance: Instance;
  readonly fact: Fact;
  /**
   * What the coordinator's probe does to the history. `replaces`: all of it is forgotten. `adds`: a lasting failure
   * stays, unless the service is found active. `none`: there is no probe, which could only weaken a claim.
   */
  readonly probe: "replaces" | "adds" | "none";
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
      .filter((fact) => canProbe(cluster, fact) && fact.history !== undefined)
      .filter((fact) => isEverywhere || isOnResumed(fact))
      .map((fact) => ({ instance, fact, probe: probeOf(fact) }));
  });
}

/** A guest that was left running counts as online, but has no connection. It keeps its histories. */
function canProbe({ links }: Cluster, { node }: Fact): boolean {
  const isUp = (fact: Fact) => fact.node.presence === "online" && fact.failed === undefined;
  return node.presence === "online" && (links.get(node)?.connection.active.some(isUp) ?? true);
}

function isService({ primitive, service }: Instance): boolean {
  const runsInNode = primitive.agent.class === "stonith" || primitive.connectsTo !== undefined;
  return primitive.settings.managed && !service.orphan && !runsInNode;
}

/**
 * Only a successful stop or a fence ends the claim of a failed stop or demotion, and only a cleanup ends a block. Such
 * a copy gets no rival, so it needs no probe. A blocked replica does, because it may have been promoted.
 */
function probeOf({ failed, failures, excludes, role, node }: Fact): Uncertain["probe"] {
  const { operation = "" } = failed?.failure ?? {};
  const isBlocked = failed?.recovery === "block" && (role !== "Unpromoted" || operation === "demote");
  if (operation === "stop" || isBlocked) return "none";

  if (failed?.recovery === "block") return "adds";

  // A failure that the cluster has not yet answered with a stop may be that of work by hand, so the probe decides.
  const isLasting = excludes?.scope === "cluster" || (node.standby === "on-fail" && failures.length > 0);
  return isLasting && role === "Stopped" ? "adds" : "replaces";
}

/**
 * The services that are unmanaged because they are on a node in maintenance. That may end before the maintenance does:
 * when the node is lost, or when it restarts and finds that they have been moved.
 */
function heldByNodes(cib: Element, scope: string): string[] {
  const words = scope.split(" ");
  const isLost = (state: Element) => state.attributes["in_ccm"] === "false" && !isDown(state);
  const states = nodeStates(cib).filter((state) => words.includes(nodeWord(idOf(state))) && !isLost(state));
  return [...new Set(states.flatMap((state) => activeResources(cib, idOf(state)).map(baseId)))].sort();
}

/** Call it before each plan. Returns whether it has asked for probes. */
export function probeResumed(context: ControllerContext): boolean {
  const { writer, config, epochMs } = context;
  const before = statusOf(writer.working).attributes[UNMANAGED] ?? "";
  const configured = unmanagedScope(configurationOf(context));
  const scope = configured === "" ? "" : [configured, ...heldByNodes(writer.working, configured)].join(" ");
  if (scope === before) return false;

  const resumed = resumedScope(before, scope);
  const { md5Hex, timeZoneOffsetMinutes = 0 } = config;
  const options = { nowEpochSeconds: Math.floor(epochMs / 1000), md5Hex, timeZoneOffsetMinutes };
  const facts = resumed.length === 0 ? [] : uncertainFacts(readCluster(writer.working, options), resumed);
  const replaced = groupBy(
    facts.filter(({ probe }) => probe === "replaces"),
    ({ fact }) => fact.node.name,
  );

  writer.write([
    ...executorNodes(context).flatMap((node) =>
      reprobeEdits(node, replaced.get(node.name)?.map(({ fact }) => fact.historyId) ?? [], context),
    ),
    ...facts.flatMap(({ fact, probe }) => (probe === "adds" ? markEdits(fact) : [])),
    { edit: "set", path: [{ name: "status" }], attributes: { [UNMANAGED]: scope === "" ? null : scope } },
  ]);
  return facts.length > 0;
}

function markEdits({ node, history, historyId }: Fact): CibEdit[] {
  const parent = [...historyPath(node.id), { name: "lrm_resource", id: historyId }];
  return (history?.children ?? [])
    .filter(isLastOperation)
    .map((entry) => ({ edit: "set", path: [...parent, stepOf(entry)], attributes: { [REPROBE]: "true" } }));
}
