// Separates runtime state from intent in a configuration. State is written by agents, by the cluster, or temporarily by
// commands. An export omits it, and applying a file preserves it.

import { childNamed, type Element, withAttributes, withChildren } from "../../kernel/cib/element.ts";
import { isComment } from "../cib/elements.ts";
import { filterChildren, mapChildren, mapChildrenNamed } from "../cib/sections.ts";
import { KEPT } from "../edits/cluster-stop.ts";
import { isAgentName, isAgentWritten, referencedIds } from "../records/agent-written.ts";
import { HOLD } from "../records/cluster-stop.ts";
import { isLifetimeName } from "../records/lifetimes.ts";
import { safetyKindOf } from "../records/safety-state.ts";

export const OPTION_SETS: ReadonlySet<string> = new Set([
  "instance_attributes",
  "meta_attributes",
  "utilization",
  "cluster_property_set",
]);

const CLUSTER_STATE =
  /^(systole-.+|dc-version|cluster-infrastructure|have-watchdog|last-lrm-refresh|maintenance-mode)$/;
const SECTIONS_WITH_STATE = ["crm_config", "nodes", "resources"];

/**
 * True for constraints from `resource move` (Systole's or Pacemaker's) or a rolling restart, and for those that record
 * placement for `cluster start`.
 */
export function isMove({ name, attributes: { id = "" } }: Element): boolean {
  return name === "rsc_location" && (/^cli-(prefer|ban|handover)-/.test(id) || id.startsWith(`${HOLD}-`));
}

/** True for the property set with which `cluster stop` keeps all resources stopped. */
function isHold({ name, attributes }: Element): boolean {
  return name === "cluster_property_set" && attributes["id"] === HOLD;
}

/** Commands and agents write only to sets without a rule or an id-ref. */
export function isWritable({ attributes, children }: Element): boolean {
  return attributes["id-ref"] === undefined && children.every(({ name }) => name !== "rule");
}

/** True for an unconditional set without a score. */
export function isPlain(set: Element): boolean {
  return isWritable(set) && set.attributes["score"] === undefined;
}

interface PlacedSet {
  readonly section: string;
  readonly owner: Element;
  readonly set: Element;
}

function writableSets(configuration: Element): PlacedSet[] {
  const below = (section: string, owner: Element): PlacedSet[] =>
    owner.children.flatMap((set) => {
      if (!OPTION_SETS.has(set.name)) return below(section, set);
      return isWritable(set) ? [{ section, owner, set }] : [];
    });
  return configuration.children
    .filter(({ name }) => SECTIONS_WITH_STATE.includes(name))
    .flatMap((section) => below(section.name, section));
}

type PairTest = (pair: Element, place: PlacedSet) => boolean;

const nameOf = (pair: Element): string => pair.attributes["name"] ?? "";

/**
 * Returns a test for agent-written values, which also works on the pairs of a file. A name that an agent wrote for one
 * node is agent-owned on all nodes.
 */
function agentValuesOf(running: Element): PairTest {
  const keyOf = (pair: Element, { section, owner, set }: PlacedSet): string =>
    JSON.stringify([section, section === "resources" ? owner.attributes["id"] : "", set.name, nameOf(pair)]);
  const written = new Set(
    writableSets(running).flatMap((place) =>
      place.set.children.filter(isAgentWritten).map((pair) => keyOf(pair, place)),
    ),
  );
  return (pair, place) =>
    written.has(keyOf(pair, place)) || (place.section !== "resources" && isAgentName(nameOf(pair)));
}

/** A meta attribute that Systole itself keeps on a resource, such as the time of the last restart. */
const isResourceRecord: PairTest = (pair, { set }) =>
  set.name === "meta_attributes" && nameOf(pair).startsWith("systole-");

const isClusterState: PairTest = (pair, place) => {
  const name = nameOf(pair);
  if (place.section === "crm_config") return CLUSTER_STATE.test(name) && !name.startsWith(KEPT);
  if (place.section === "resources") return isResourceRecord(pair, place);
  return (
    name === "standby" || name === "maintenance" || isLifetimeName(name) || safetyKindOf("node", name) !== undefined
  );
};

/**
 * The pairs that pass a test, and the plain sets that are empty without them. Referenced elements must stay in a file,
 * except below <nodes>.
 */
function select(configuration: Element, referenced: ReadonlySet<string>, test: PairTest): Set<Element> {
  const found = new Set<Element>();
  for (const place of writableSets(configuration)) {
    const isFree = ({ attributes }: Element): boolean =>
      place.section === "nodes" || !referenced.has(attributes["id"] ?? "");
    const pairs = place.set.children.filter((child) => !isComment(child));
    const selected = pairs.filter((pair) => isFree(pair) && test(pair, place));
    for (const pair of selected) found.add(pair);
    if (selected.length === pairs.length && isPlain(place.set) && isFree(place.set)) found.add(place.set);
  }
  return found;
}

/** The elements of a running <configuration> that a file does not describe. */
export function stateOf(running: Element): ReadonlySet<Element> {
  const isAgents = agentValuesOf(running);
  const pairs = select(
    running,
    referencedIds(running),
    (pair, place) => isClusterState(pair, place) || isAgents(pair, place),
  );
  const whole = running.children.flatMap(({ children }) => children.filter((child) => isMove(child) || isHold(child)));
  return new Set([...pairs, ...whole]);
}

function without(parent: Element, unwanted: ReadonlySet<Element>): Element {
  const kept = filterChildren(parent, (child) => !unwanted.has(child));
  return mapChildren(kept, (child) => without(child, unwanted));
}

function withPropertyNames(configuration: Element, rename: (name: string) => string): Element {
  const renamed = (one: Element): Element =>
    one.name === "nvpair" && nameOf(one) !== ""
      ? withAttributes(one, { name: rename(nameOf(one)) })
      : withChildren(one, one.children.map(renamed));
  return mapChildrenNamed(configuration, "crm_config", renamed);
}

/**
 * The part of a running <configuration> to export. Properties saved by `cluster stop` get their original names back.
 */
export function intentOf(running: Element): Element {
  const intent = without(running, stateOf(running));
  const held = heldNames(running);
  return withPropertyNames(intent, (name) => held.find((one) => `${KEPT}${one}` === name) ?? name);
}

/** The properties that `cluster stop` overrides at present. */
function heldNames(running: Element): string[] {
  const hold = childNamed(running, "crm_config")?.children.find(isHold);
  return (hold?.children ?? []).map(nameOf).filter((name) => !CLUSTER_STATE.test(name));
}

export interface Applicable {
  readonly configuration: Element;
  /** Agent-owned values that earlier releases exported, such as `db-data-status of n1`. */
  readonly ignored: readonly string[];
}

/**
 * A file's <configuration> without the values that belong to agents and the cluster. While `cluster stop` overrides a
 * property, the file's value is stored under the prefix KEPT, from which `cluster start` restores it
 * (edits/cluster-stop.ts).
 */
export function applicable(wanted: Element, running: Element): Applicable {
  const isAgents = agentValuesOf(running);
  const referenced = referencedIds(wanted, referencedIds(running));
  const stale = select(wanted, referenced, (pair, place) => isResourceRecord(pair, place) || isAgents(pair, place));
  const ignored = writableSets(wanted).flatMap((place) => {
    const owner = place.owner.attributes["uname"] ?? place.owner.attributes["id"] ?? "the cluster";
    const pairs = place.set.children.filter((pair) => stale.has(pair) && isAgents(pair, place));
    return pairs.map((pair) => `${nameOf(pair)} of ${owner}`);
  });
  const held = heldNames(running);
  const configuration = withPropertyNames(without(wanted, stale), (name) =>
    held.includes(name) ? `${KEPT}${name}` : name,
  );
  return { configuration, ignored };
}
