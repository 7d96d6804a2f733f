// Builds the report of `systole explain`: placement reasons, actions, and remedies.

import { applyEdits } from "../../../kernel/cib/edits.ts";
import type { Element } from "../../../kernel/cib/element.ts";
import type { CibEdit } from "../../../kernel/messages.ts";
import { implicitResource } from "../../../model/cib/implicit-resources.ts";
import { unmanages } from "../../../model/cib/resource-settings.ts";
import { baseId, resourceIds } from "../../../model/cib/resources.ts";
import { configuredNodes } from "../../../model/cib/sections.ts";
import { maintenanceEdits } from "../../../model/edits/cluster.ts";
import { metaTarget } from "../../../model/edits/meta.ts";
import { deleteOption, readOption } from "../../../model/edits/options.ts";
import { findResource, resourcePlaces } from "../../../model/edits/plan.ts";
import { sameText } from "../../../model/values/text.ts";
import type { ActionExplanation, InstanceExplanation, NodeExplanation, Schedule } from "../result.ts";
import { isBlocked } from "./action-explanation.ts";
import { type NodeView, nodeView } from "./node-view.ts";
import { briefNodes, FAILED_THERE, isBannedByFailures, MAX_NODES, NODE_DOWN } from "./remedies/brief.ts";
import { type Effect, effectsOf } from "./remedies/effects.ts";
import { type Goal, isPromotable } from "./remedies/goal.ts";
import { createSearches, type NodeReport } from "./remedies/searches.ts";
import type { Planned, Planner } from "./remedies/smallest-change.ts";

/** Without a resource or node, everything is explained. */
export interface ReportRequest extends Planned {
  /** Primitive, instance, group, clone or bundle. */
  readonly resource?: string;
  readonly node?: string;
  /** Only the reasons, and one remedy for a resource that does not run. */
  readonly brief?: true;
  /** Search for remedies only where something is wrong. Each search schedules the CIB many times. */
  readonly isOverview?: boolean;
}

export interface InstanceReport extends Omit<InstanceExplanation, "nodes"> {
  readonly nodes: readonly NodeReport[];
}

export interface ExplainReport {
  readonly cib: Element;
  readonly instances: readonly InstanceReport[];
  /** Fencing and shutdowns. */
  readonly nodeActions: readonly ActionExplanation[];
  /** Present if only a node was requested. */
  readonly nodeView?: NodeView;
  /** The number of remedy searches skipped for lack of budget. */
  readonly unanswered: number;
  /** The effects of ending maintenance. */
  readonly afterMaintenance: readonly Effect[];
  /** All instances, for following chains of causes. */
  readonly all: readonly InstanceExplanation[];
}

/** Ids of a resource and its descendants; empty if it does not exist. */
function idsIn(cib: Element, id: string): ReadonlySet<string | undefined> {
  const place = resourcePlaces(cib).get(id) ?? resourcePlaces(cib).get(baseId(id));
  return new Set(place && resourceIds(place.element));
}

/** The instance with this id, or else all instances within the resource. */
export function instancesOf(cib: Element, all: readonly InstanceExplanation[], id: string): InstanceExplanation[] {
  const exact = all.filter(({ resource }) => resource === id);
  if (exact.length > 0) return exact;

  // The addresses and connections of a bundle follow its containers, and tell more only if they have failed.
  const parts = all.filter(({ resource }) => implicitResource(cib, resource)?.bundle === id);
  const containers = parts.filter(({ resource }) => implicitResource(cib, resource)?.kind === "container");
  const failed = parts.filter((part) => !containers.includes(part) && isBannedByFailures(part));
  const ids = idsIn(cib, id);
  return [...containers, ...failed, ...all.filter(({ resource }) => ids.has(baseId(resource)))];
}

/** Plans the CIB, and builds the report. Undefined if the requested resource does not exist. */
export function explainReport(request: ReportRequest): ExplainReport | undefined {
  const { cib, resource, node, brief, isOverview, schedule } = request;
  const plan = schedule(cib, { explain: true });
  const { instances: all = [], nodeActions = [] } = plan.explanation ?? {};
  const ids = resource === undefined ? undefined : idsIn(cib, resource);
  const wanted = resource === undefined ? all : instancesOf(cib, all, resource);
  if (ids?.size === 0 && wanted.length === 0) return undefined;

  const isAsked = (about: { readonly node?: string }) => node === undefined || sameText(about.node, node);
  const isSearched = isOverview ? troubleIn(all) : () => true;
  const goals = (one: InstanceExplanation, each: NodeExplanation) =>
    isSearched(one, each) ? goalsOf(cib, one, each, node !== undefined) : [];
  const questions = wanted.flatMap((one) => one.nodes.filter(isAsked).flatMap((each) => goals(one, each)));
  const searches = createSearches(request, plan, brief ? MAX_NODES : questions.length, isOverview);
  const inFull = (one: InstanceExplanation) =>
    one.nodes.filter(isAsked).map((each) => searches.answer(one, each, goals(one, each)));
  const nodesOf = brief ? briefNodes(cib, wanted, searches) : inFull;

  const isHost = (about: { readonly node?: string }) =>
    wanted.some(({ activeOn }) => activeOn.includes(about.node ?? ""));
  const isRelevant = (effect: Effect) =>
    ids === undefined || (effect.effect === "fences" ? isHost(effect) : ids.has(effect.resource));
  return {
    cib,
    instances: wanted.map((one) => ({ ...one, nodes: nodesOf(one) })),
    nodeActions: nodeActions.filter(resource === undefined ? isAsked : isHost),
    ...(node === undefined || resource !== undefined ? {} : { nodeView: nodeView(node, all) }),
    unanswered: searches.skipped.size,
    afterMaintenance: afterMaintenance(cib, plan, schedule).filter(isRelevant),
    all,
  };
}

/**
 * Returns the test whether an overview searches a remedy for an instance on a node: the instance is enabled, and does
 * not run, lacks a primary, or has failed there. A node that is down has no remedy.
 */
function troubleIn(all: readonly InstanceExplanation[]) {
  const promoted = all.filter((one) => one.role === "Promoted" && !isBlocked(one, "promote"));
  const withPrimary = new Set(promoted.map(({ resource }) => baseId(resource)));

  return (one: InstanceExplanation, each: NodeExplanation): boolean => {
    const code = each.excluded?.code ?? "";
    if (one.because.some((reason) => reason.code === "target-role")) return false;
    if (FAILED_THERE.has(code)) return true;

    const hasRoles = one.role === "Unpromoted" || one.role === "Promoted";
    const lacksPrimary = hasRoles && !withPrimary.has(baseId(one.resource));
    return !NODE_DOWN.has(code) && (one.node === undefined || isBlocked(one, "start") || lacksPrimary);
  };
}

const UNFIXABLE: ReadonlySet<string> = new Set(["remote-node", "bundle-node", "container"]);

/** The goals for which a remedy is searched, for one instance on one node. */
function goalsOf(cib: Element, one: InstanceExplanation, each: NodeExplanation, isNodeNamed: boolean): Goal[] {
  // A bundle's implicit resources are not in the CIB, and a node's type cannot be changed.
  if ("refused" in findResource(cib, one.resource)) return [];
  if (UNFIXABLE.has(each.excluded?.code ?? "")) return [];
  if (each.excluded !== undefined || isBlocked(one, "start")) return ["runs"];

  const isUnpromoted = one.role === "Unpromoted" || isBlocked(one, "promote");
  const goals: Goal[] = isUnpromoted && isPromotable(cib, one.resource) ? ["promoted"] : [];
  return isNodeNamed ? [...goals, "absent"] : goals;
}

/** Ends all maintenance: of the cluster, of nodes and of resources. */
function maintenanceEndEdits(cib: Element): CibEdit[] {
  const names = configuredNodes(cib).flatMap(({ attributes }) => attributes["uname"] ?? []);
  const ended = [maintenanceEdits(cib, false), ...names.map((name) => maintenanceEdits(cib, false, name))];
  const resources = [...resourcePlaces(cib).values()].map(metaTarget);
  return [
    ...ended.flatMap((result) => ("refused" in result ? [] : result.edits)),
    ...resources.flatMap((home) =>
      unmanages("maintenance", readOption(home, "maintenance")) ? deleteOption(home, "maintenance") : [],
    ),
  ];
}

/** Predicts what happens when maintenance ends, by comparing the plans with and without it. */
function afterMaintenance(cib: Element, plan: Schedule, planner: Planner): Effect[] {
  const edits = maintenanceEndEdits(cib);
  const ended = edits.length === 0 ? undefined : applyEdits(cib, edits);
  return ended?.ok ? effectsOf(plan, planner(ended.cib)) : [];
}
