// Builds the report of `systole explain`: placement reasons, actions, and remedies.

import type { Element } from "../../../kernel/cib/element.ts";
import { baseId } from "../../../model/cib/resources.ts";
import { findResource } from "../../../model/edits/plan.ts";
import { sameText } from "../../../model/values/text.ts";
import type { ActionExplanation, InstanceExplanation, NodeExplanation, Reason } from "../result.ts";
import { afterMaintenance } from "./after-maintenance.ts";
import { type NodeView, nodeView } from "./node-view.ts";
import type { Effect } from "./remedies/effects.ts";
import { type Goal, isPromotable } from "./remedies/goal.ts";
import { firstMissing, MAX_NODES, remedyFor } from "./remedies/remedy.ts";
import { type ChangeReport, createSearches, type Searches } from "./remedies/searches.ts";
import type { Planned } from "./remedies/smallest-change.ts";

/** Without a resource or node, everything is explained. */
export interface ReportRequest extends Planned {
  /** Primitive, instance, group, clone or bundle. */
  readonly resource?: string;
  readonly node?: string;
  /** Only the reasons, and one remedy for a resource that does not run. */
  readonly brief?: true;
}

export interface NodeReport extends NodeExplanation {
  /** Empty where nothing was searched for. */
  readonly changes: readonly ChangeReport[];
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

/** Ids of a resource and its descendants; undefined if it does not exist. */
function idsIn(cib: Element, id: string): ReadonlySet<string> | undefined {
  const ids = new Set<string>();
  const collect = (element: Element, inside: boolean): void => {
    const own = element.attributes["id"];
    const here = inside || own === id || own === baseId(id);
    if (here && own !== undefined) ids.add(own);
    for (const child of element.children) collect(child, here);
  };
  const configuration = cib.children.find(({ name }) => name === "configuration");
  for (const section of configuration?.children ?? []) if (section.name === "resources") collect(section, false);
  return ids.size === 0 ? undefined : ids;
}

/** Undefined if the resource does not exist. */
export function explainReport(request: ReportRequest): ExplainReport | undefined {
  const { cib, resource, node } = request;
  const plan = request.schedule(cib, { explain: true });
  const all = plan.explanation?.instances ?? [];
  const ids = resource === undefined ? undefined : idsIn(cib, resource);
  const exact = all.some((one) => one.resource === resource);
  if (resource !== undefined && ids === undefined && !exact) return undefined;
  const wanted = all.filter((one) => {
    if (resource === undefined) return true;
    return exact ? one.resource === resource : ids?.has(baseId(one.resource));
  });
  const others = (one: InstanceExplanation) =>
    one.nodes.filter((each) => node === undefined || sameText(each.node, node));
  const goals = (one: InstanceExplanation, each: NodeExplanation) => goalsOf(cib, one, each, node !== undefined);
  const pairs = wanted.reduce(
    (sum, one) => sum + others(one).reduce((count, each) => count + goals(one, each).length, 0),
    0,
  );
  const searches = createSearches(request, plan, request.brief ? MAX_NODES : pairs);
  const concerned = (action: ActionExplanation) =>
    node !== undefined && resource === undefined
      ? sameText(action.node, node)
      : resource === undefined || wanted.some((one) => one.activeOn.includes(action.node ?? ""));
  const instances = request.brief
    ? withRemedy(cib, wanted, searches)
    : wanted.map((one) => ({
        ...one,
        nodes: others(one).map((each) => ({
          ...each,
          changes: goals(one, each).flatMap((goal) => searches.find(one.resource, each.node, goal)),
        })),
      }));
  return {
    cib,
    instances,
    nodeActions: (plan.explanation?.nodeActions ?? []).filter(concerned),
    ...(node === undefined || resource !== undefined ? {} : { nodeView: nodeView(node, all) }),
    unanswered: searches.skipped.size,
    afterMaintenance: afterMaintenance(cib, plan, request.schedule).filter(
      (effect) => resource === undefined || (effect.resource !== undefined && ids?.has(effect.resource) === true),
    ),
    all,
  };
}

/** Codes of bans that last until a cleanup. */
const FAILED_THERE: ReadonlySet<string> = new Set(["failures", "failed-for-good"]);

/** Keeps only the nodes that an instance leaves or has failed on, and the node of the remedy for the first missing instance. */
function withRemedy(cib: Element, wanted: readonly InstanceExplanation[], searches: Searches): InstanceReport[] {
  const missing = firstMissing(cib, wanted);
  const remedy = missing === undefined ? undefined : remedyFor(missing, searches);
  const elsewhere = (one: InstanceExplanation) =>
    one.nodes
      .filter(({ node }) => one.node !== undefined && node !== one.node)
      .filter(({ node, excluded }) => one.activeOn.includes(node) || FAILED_THERE.has(excluded?.code ?? ""))
      .slice(0, MAX_NODES);
  return wanted.map((one) => {
    if (remedy !== undefined && one === missing?.instance) {
      return { ...one, nodes: [{ ...remedy.node, changes: [remedy.change] }] };
    }
    const changes = ({ node }: NodeExplanation) => searches.find(one.resource, node, "runs");
    return { ...one, nodes: elsewhere(one).map((each) => ({ ...each, changes: changes(each) })) };
  });
}

const UNFIXABLE: ReadonlySet<string> = new Set(["remote-node", "bundle-node", "container"]);

export function isBlocked({ actions }: InstanceExplanation, wanted: string): boolean {
  return actions.some(({ operation, state }) => operation === wanted && state === "blocked");
}

function goalsOf(cib: Element, one: InstanceExplanation, each: NodeExplanation, isNodeNamed: boolean): Goal[] {
  // A bundle's implicit resources are not in the CIB, and a node's type cannot be changed.
  if ("refused" in findResource(cib, one.resource)) return [];
  if (UNFIXABLE.has(each.excluded?.code ?? "")) return [];
  if (each.excluded !== undefined || isBlocked(one, "start")) return ["runs"];

  const isUnpromoted = one.role === "Unpromoted" || isBlocked(one, "promote");
  const goals: Goal[] = isUnpromoted && isPromotable(cib, one.resource) ? ["promoted"] : [];
  return isNodeNamed ? [...goals, "absent"] : goals;
}

/** The explanation of the resource that a reason refers to, preferring the instance on the same node, then a promoted one, then one that has a node. */
export function followReason(
  report: ExplainReport,
  reason: Reason,
  node: string | undefined,
): InstanceExplanation | undefined {
  if (!["colocation", "member", "anti-colocation"].includes(reason.code) || reason.resource === undefined) {
    return undefined;
  }
  const exact = report.all.find((one) => one.resource === reason.resource);
  const ids = idsIn(report.cib, reason.resource);
  const members = report.all.filter((one) => ids?.has(baseId(one.resource)));
  const placed = members.filter((one) => one.node !== undefined);
  return (
    exact ??
    placed.find((one) => one.node === node) ??
    placed.find(({ role }) => role === "Promoted") ??
    placed[0] ??
    members[0]
  );
}
