// Edits for nodes and the cluster: standby, maintenance, permanent node attributes, cluster properties.

import { childrenNamed, type Element } from "../../kernel/cib/element.ts";
import { given } from "../../kernel/objects.ts";
import { lastWritten } from "../cib/moment.ts";
import { propertiesOf } from "../cib/properties.ts";
import { isConnected, remoteNodes } from "../cib/remote-nodes.ts";
import { NODES } from "../cib/sections.ts";
import { nodeState, transientSets } from "../cib/status-section.ts";
import { didYouMean } from "../nearest.ts";
import { flagName, lifetimeName, type Setting } from "../records/lifetimes.ts";
import { INTEGER } from "../validate/values.ts";
import { isTrue } from "../values/text.ts";
import {
  competingSets,
  deleteOption,
  type OptionTarget,
  propertyTarget,
  readOption,
  readOptions,
  setOption,
} from "./options.ts";
import {
  type AnyNode,
  type EditResult,
  findAnyNode,
  joinPlans,
  nodeEntry,
  nodeEntryEdits,
  plan,
  planInTurn,
  type Refused,
} from "./plan.ts";

export { clusterProperties, propertiesEdits, propertyEdits } from "./options.ts";

function nodeTarget(node: AnyNode, kind: NodePairs = "attribute"): OptionTarget {
  const path = [...NODES, { name: "node", id: node.id }];
  const newSetId = `nodes-${node.id}`;
  if (kind === "attribute") return { owner: nodeEntry(node), path, set: "instance_attributes", newSetId };
  return { owner: nodeEntry(node), path, set: "utilization", newSetId: `${newSetId}-utilization` };
}

/** Node attributes, or utilization capacities. */
export type NodePairs = "attribute" | "capacity";

/** `state` completes "NODE is now …". */
function nodeFlag(cib: Element, name: string, flag: string, wanted: boolean, state: string): EditResult {
  const node = findAnyNode(cib, name);
  if ("refused" in node) return node;
  const optionTarget = nodeTarget(node);
  const now = isTrue(readOption(optionTarget, flag));
  const notes = competingSets(cib, optionTarget, [flag]);
  if (now === wanted) return plan([], `${node.name} is already ${state}.`, notes);
  const edits = wanted
    ? [...nodeEntryEdits(node), ...setOption(cib, optionTarget, flag, flag === "standby" ? "on" : "true")]
    : deleteOption(optionTarget, flag);
  return plan(edits, `${node.name} is now ${state}.`, notes);
}

export function standbyEdits(cib: Element, node: string): EditResult {
  return nodeFlag(cib, node, "standby", true, "in standby: it may not run resources");
}

export function onlineEdits(cib: Element, name: string): EditResult {
  const node = findAnyNode(cib, name);
  if ("refused" in node) return node;

  const result = nodeFlag(cib, name, "standby", false, "online: it may run resources");
  if (!hasTransientFlag(cib, node.id, "standby")) return result;

  const remedy = `Run "systole attribute delete ${node.name} standby --transient"`;
  return overridden(result, `${node.name} stays in standby: it has the transient attribute "standby". ${remedy}.`);
}

function hasTransientFlag(cib: Element, nodeId: string, flag: string): boolean {
  const pairs = transientSets(nodeState(cib, nodeId)).flatMap((set) => childrenNamed(set, "nvpair"));
  return pairs.some(({ attributes }) => attributes["name"] === flag && isTrue(attributes["value"]));
}

/**
 * Adjusts the result of removing a setting that a transient attribute keeps in force. `text` explains that to the user.
 */
function overridden(removal: EditResult, text: string): EditResult {
  if ("refused" in removal) return removal;
  return removal.edits.length === 0
    ? { refused: text }
    : { ...removal, summary: `The setting is removed, but ${text}` };
}

/**
 * Explains why a node stays in maintenance despite the configuration: `stop --keep-services` sets a transient
 * attribute.
 */
function transientMaintenance(cib: Element, { id, name }: AnyNode): string | undefined {
  if (!hasTransientFlag(cib, id, "maintenance")) return undefined;

  return nodeState(cib, id)?.attributes["in_ccm"] === "false"
    ? `it was stopped with --keep-services. Start ${name}: its resources are then managed again. If it cannot come back, run "systole fence ${name}"`
    : `it has the transient attribute "maintenance", which "systole stop --keep-services" sets. Unless ${name} is stopping, run "systole attribute delete ${name} maintenance --transient"`;
}

function nodeMaintenanceEdits(cib: Element, name: string, wanted: boolean, isClusterWide: boolean): EditResult {
  const node = findAnyNode(cib, name);
  if ("refused" in node) return node;
  const on = "in maintenance: its resources are neither started, stopped nor monitored";
  const isDetached = remoteNodes(cib).has(node.name) && !isConnected(cib, node.name);
  const off = isClusterWide
    ? 'out of maintenance, but the whole cluster is in maintenance: "systole maintenance off" ends that'
    : `out of maintenance${isDetached ? ", but not connected" : ": its resources are managed"}`;
  const result = nodeFlag(cib, name, "maintenance", wanted, wanted ? on : off);
  if ("refused" in result) return result;
  if (wanted) return { ...result, notes: [...result.notes, ...(isClusterWide ? [] : silenceNotes(cib, node.name))] };

  const why = transientMaintenance(cib, node);
  return why === undefined ? result : overridden(result, `${node.name} stays in maintenance: ${why}.`);
}

/**
 * Warns that a remote or guest node in maintenance is still recovered if it stops responding, because its connection is
 * still monitored.
 */
function silenceNotes(cib: Element, name: string): string[] {
  const node = remoteNodes(cib).get(name);
  if (node === undefined) return [];
  if (node.host !== undefined) {
    const remedy = `To prevent that: systole resource unmanage ${node.bundle ?? node.host}`;
    return [`If ${name} stops responding, ${node.host} is still restarted. ${remedy}`];
  }

  const outcome = propertiesOf(cib, lastWritten(cib)).fencingEnabled ? "is still fenced" : "still counts as lost";
  return [
    `If ${name} stops responding, it ${outcome}. Before network work, disconnect it: systole resource stop ${name}`,
  ];
}

/** Maintenance of a node, or of the whole cluster when no node is given. */
export function maintenanceEdits(cib: Element, wanted: boolean, node?: string): EditResult {
  const optionTarget = propertyTarget(cib);
  const now = isTrue(readOption(optionTarget, "maintenance-mode"));
  if (node !== undefined) return nodeMaintenanceEdits(cib, node, wanted, now);
  const labels = wanted
    ? "in maintenance: nothing is started, stopped or recovered"
    : "out of maintenance: resources are managed";
  const notes = competingSets(cib, optionTarget, ["maintenance-mode"]);
  if (now === wanted) return plan([], `The cluster is already ${labels}.`, notes);
  const edits = wanted
    ? setOption(cib, optionTarget, "maintenance-mode", "true")
    : deleteOption(optionTarget, "maintenance-mode");
  return plan(edits, `The cluster is now ${labels}.`, notes);
}

/** The nvpairs of a setting. */
function settingTarget(cib: Element, { node }: Setting): OptionTarget | Refused {
  const found = node === undefined ? undefined : findAnyNode(cib, node);
  if (found === undefined) return propertyTarget(cib);
  return "refused" in found ? found : nodeTarget(found);
}

/**
 * Begins standby or maintenance. The mode lasts until `until`, or else until an operator ends it. An earlier end time
 * is replaced or removed.
 */
export function modeEdits(cib: Element, mode: Setting["mode"], name?: string, until?: string): EditResult {
  const node = name === undefined ? undefined : findAnyNode(cib, name);
  if (node !== undefined && "refused" in node) return node;

  const setting = { mode, ...given({ node: node?.name }) };
  const flagEdits = (now: Element) =>
    mode === "standby" && node !== undefined ? standbyEdits(now, node.name) : maintenanceEdits(now, true, node?.name);
  const parts = planInTurn(cib, [flagEdits, (now: Element) => lifetimeEdits(now, setting, until)], (now, step) =>
    step(now),
  );
  if ("refused" in parts) return parts;
  return joinPlans(parts, parts.flatMap(({ summary }) => summary || []).join(" "));
}

function lifetimeEdits(cib: Element, setting: Setting, until: string | undefined): EditResult {
  const optionTarget = settingTarget(cib, setting);
  if ("refused" in optionTarget) return optionTarget;

  const name = lifetimeName(setting.mode);
  if (until === undefined) {
    const edits = deleteOption(optionTarget, name);
    return plan(edits, edits.length === 0 ? "" : "That no longer ends by itself.");
  }

  const condition = setting.mode === "standby" ? "" : ", unless the cluster would then start or stop anything";
  return plan(setOption(cib, optionTarget, name, until), `That ends at ${until}${condition}.`);
}

/** Clears the flag whose lifetime is over. Unlike the commands, it ignores what else keeps a node in that mode. */
export function modeEndEdits(cib: Element, setting: Setting): EditResult {
  const optionTarget = settingTarget(cib, setting);
  if ("refused" in optionTarget) return optionTarget;

  const edits = [flagName(setting), lifetimeName(setting.mode)].flatMap((name) => deleteOption(optionTarget, name));
  return plan(edits, "");
}

export function nodePairs(node: AnyNode, kind: NodePairs): Record<string, string> {
  return readOptions(nodeTarget(node, kind));
}

/** Sets (a string) or deletes (undefined) a permanent attribute of a node, or a capacity. */
export function nodeAttributeEdits(
  cib: Element,
  name: string,
  attribute: string,
  value: string | undefined,
  kind: NodePairs = "attribute",
): EditResult {
  const node = findAnyNode(cib, name);
  if ("refused" in node) return node;

  const optionTarget = nodeTarget(node, kind);
  if (value !== undefined) {
    if (kind === "capacity" && !INTEGER.accepts(value)) {
      return { refused: `A capacity is ${INTEGER.wanted}, not "${value}".` };
    }
    const edits = [...nodeEntryEdits(node), ...setOption(cib, optionTarget, attribute, value)];
    const done = edits.length === 0 ? "is already" : "is now";
    return plan(edits, `The ${kind} ${attribute} of ${node.name} ${done} "${value}".`);
  }

  const edits = deleteOption(optionTarget, attribute);
  if (edits.length > 0) return plan(edits, `The ${kind} ${attribute} of ${node.name} is deleted.`);
  const hint = didYouMean(attribute, Object.keys(readOptions(optionTarget)));
  return {
    refused: `${node.name} has no ${kind === "attribute" ? "permanent attribute" : kind} "${attribute}".${hint}`,
  };
}
