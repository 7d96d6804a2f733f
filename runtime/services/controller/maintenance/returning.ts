// Lets a node that left services running (`stop --keep-services`, maintenance) return without disturbing them.
//
// Its new incarnation has neither transient attributes nor a history, and a plan that knew only a part of them would
// stop or move its services. So when the node leaves, the coordinator saves its services and attributes in the
// configuration, as `systole-kept-state`. When the node returns, the attributes are restored. Then only probes run on
// the node and on related resources, until all their results are committed. While the node is away, its recorded
// services satisfy order constraints. See "The two records of kept services" in ../node-states.md.

import { childNamed, type Element, sameElement } from "../../../kernel/cib/element.ts";
import type { CibEdit } from "../../../kernel/messages.ts";
import { nodeState, nodeStatePath } from "../../../model/cib/status-section.ts";
import { statusBoot } from "../../../model/fencing/boots.ts";
import { historiesOf } from "../../../model/history/entries.ts";
import { type KeptState, keptStateOf } from "../../../model/records/kept-state.ts";
import { KEPT_STATE, nodeRecord, nodeRecordEdits } from "../../../model/records/node-records.ts";
import { PREFLIGHT_ATTRIBUTE } from "../../../model/records/preflight.ts";
import { REPORT_PREFIX, VETOES_ATTRIBUTE } from "../../../model/records/resource-report.ts";
import { isTrue } from "../../../model/values/text.ts";
import { attributeEdit, transientAttribute, transientPairs } from "../../attributes/edits.ts";
import { unobservedOn } from "../../start-records/reported.ts";
import type { GraphAction } from "../../transition.ts";
import type { ControllerContext } from "../effects.ts";
import { Related } from "../planning/related.ts";
import { activeResources } from "../status/history.ts";
import { type ConfiguredNode, INCARNATION, isDown, isLeaving } from "../status/node-states.ts";
import { isProbe } from "../transition/operations.ts";
import { leftoversIn } from "./left-running.ts";

/** Names the incarnation whose attributes were restored, in <node_state>. */
const RESTORED = "systole-restored";

const SHUTDOWN_ATTRIBUTES: ReadonlySet<string> = new Set(["shutdown", "terminate", "maintenance"]);

/**
 * Whether a transient attribute passes to the node's next incarnation. Those of the shutdown do not. Neither do those
 * that each incarnation must renew: its unfencing ("#"), its agents' reports and vetoes, and its preflight checks.
 */
export function isInheritedAttribute(name: string): boolean {
  const isPerIncarnation =
    name.startsWith("#") || name.startsWith(REPORT_PREFIX) || name === PREFLIGHT_ATTRIBUTE || name === VETOES_ATTRIBUTE;
  return !SHUTDOWN_ATTRIBUTES.has(name) && !isPerIncarnation;
}

/** The names and values of those <nvpair> elements that pass to the next incarnation. */
export function inheritedAttributes(pairs: readonly Element[]): [string, string][] {
  return pairs
    .map(({ attributes: { name = "", value = "" } }): [string, string] => [name, value])
    .filter(([name]) => isInheritedAttribute(name));
}

/** Keeps the record of each node that is leaving up to date, and removes that of one that stays or was fenced. */
export function recordKeptStates({ primary, config, writer, incarnationOf }: ControllerContext): void {
  if (!primary) return;
  for (const node of config.nodes) {
    const cib = writer.working;
    const id = `${node.id}`;
    const state = nodeState(cib, id);
    const isGoing = isLeaving(state);
    const incarnation = incarnationOf(node.id);
    // The record is of the node's present incarnation. Unless the node is still leaving, it has stayed after all.
    const stays = incarnation !== undefined && keptStateOf(cib, id)?.incarnation === incarnation;
    const isOff = state !== undefined && isDown(state) && childNamed(state, "lrm") === undefined;
    if (!isGoing && !stays && !isOff) continue;

    const wanted = isGoing ? keptStateText(cib, id) : undefined;
    if (wanted !== nodeRecord(cib, id, KEPT_STATE)) writer.write(nodeRecordEdits(cib, id, KEPT_STATE, wanted));
  }
}

function keptStateText(cib: Element, id: string): string | undefined {
  const services = activeResources(cib, id);
  if (services.length === 0) return undefined;
  const attributes = inheritedAttributes(transientPairs(cib, id));
  const incarnation = Number(nodeState(cib, id)?.attributes[INCARNATION] ?? 0);
  const leftovers = leftoversIn(nodeState(cib, id));
  const isInMaintenance = isTrue(transientAttribute(cib, id, "maintenance"));
  const boot = statusBoot(cib, id);
  return JSON.stringify({ incarnation, boot, services, ...leftovers, isInMaintenance, attributes } satisfies KeptState);
}

/** The member's record, if an earlier incarnation left one. */
function returnedWith(
  cib: Element,
  { id }: ConfiguredNode,
  { incarnationOf }: ControllerContext,
): KeptState | undefined {
  const incarnation = incarnationOf(id);
  const kept = incarnation === undefined ? undefined : keptStateOf(cib, `${id}`);
  return kept?.incarnation === incarnation ? undefined : kept;
}

/** Restores the attributes of returning nodes, once, before their agents run. After a reboot they no longer apply. */
export function restoreAttributes(context: ControllerContext): void {
  for (const node of context.config.nodes) {
    const cib = context.writer.working;
    const id = `${node.id}`;
    const kept = returnedWith(cib, node, context);
    const incarnation = `${context.incarnationOf(node.id)}`;
    if (kept === undefined || nodeState(cib, id)?.attributes[RESTORED] === incarnation) continue;

    const isValid = kept.boot === statusBoot(cib, id) && !hasHistory(nodeState(cib, id));
    const valid = isValid ? kept.attributes.filter(([name]) => isInheritedAttribute(name)) : [];
    const missing = valid.filter(([name]) => transientAttribute(cib, id, name) === undefined);
    const edits = missing.flatMap(([name, value]) => attributeEdit(cib, id, name, value) ?? []);
    const mark: CibEdit = { edit: "set", path: nodeStatePath(id), attributes: { [RESTORED]: incarnation } };
    // Only for this view: the node may have another incarnation in the next one.
    context.writer.writeForView([...edits, mark], undefined);
    if (edits.length > 0) context.replan(`the attributes of ${node.name} were restored`);
  }
}

/** Whether an agent has run on the node. */
export function hasHistory(state: Element | undefined): boolean {
  // A shutdown lock has no operations.
  return historiesOf(state).some(({ children }) => children.length > 0);
}

/**
 * Returns a filter for the actions that may start. While a returned or restarted node is being probed, the filter holds
 * back all other operations on that node, and on resources related to its services.
 *
 * Also removes `systole-kept-state` once all probes of the node have answered. The hold lasts until that removal is
 * committed, together with the attributes that the probes have set.
 */
export function filterForReturningNodes(
  context: ControllerContext,
  isProbing: (node: ConfiguredNode) => boolean,
): (action: GraphAction) => boolean {
  const { writer } = context;
  const holds: ((action: GraphAction) => boolean)[] = [];
  const hold = (id: string, services: readonly string[], holdsProbes: boolean): void => {
    const isRelated = relatedTo(services, writer.working);
    holds.push((action) => {
      const isThere = action.nodeId === id;
      return isProbe(action) ? isThere && holdsProbes : isThere || isRelated(action.primitive?.id ?? "");
    });
  };

  for (const node of context.config.nodes) {
    const id = `${node.id}`;
    const isRestarted = ["probing", "waiting"].includes(context.restartOf(node.id)?.stage ?? "");
    const unprobed = isRestarted ? unobservedOn(writer.working, id).map((resource) => resource.id) : [];
    // False: the probes on the node are not held back.
    if (unprobed.length > 0) hold(id, [...unprobed, ...activeResources(writer.working, id)], false);

    const kept = returnedWith(writer.lastCommitted, node, context);
    if (kept === undefined) continue;

    const [committed, working] = [writer.lastCommitted, writer.working].map((cib) => nodeState(cib, id));
    // All probes have answered, and their results are committed.
    const isFullyProbed =
      !isProbing(node) && committed !== undefined && working !== undefined && sameElement(committed, working);
    const isRecorded = () => nodeRecord(writer.working, id, KEPT_STATE) !== undefined;
    if (isFullyProbed && context.primary && isRecorded())
      writer.write(nodeRecordEdits(writer.working, id, KEPT_STATE, undefined));
    if (isFullyProbed && isRecorded()) continue;

    // Even the probes wait until the restored attributes are committed. Otherwise an attribute that a probe removes
    // could be restored afterwards.
    const holdsProbes = committed?.attributes[RESTORED] !== working?.attributes[RESTORED];
    hold(id, kept.services, holdsProbes);
  }

  return (action) => action.kind === "cluster" || !holds.some((isHeld) => isHeld(action));
}

/** Cached per configuration, because it is needed after each result. */
const relations = new WeakMap<Element, Related>();

function relatedTo(services: readonly string[], cib: Element): (resource: string) => boolean {
  const configuration = childNamed(cib, "configuration") ?? cib;
  const related = relations.get(configuration) ?? new Related(cib);
  relations.set(configuration, related);
  const sets = new Set(services.map((service) => related.setOf(service)));
  return (resource) => sets.has(related.setOf(resource));
}
