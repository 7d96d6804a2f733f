// The parts of a running configuration that are state rather than intent: what agents and the cluster write, and what commands switch for a while.
// An export leaves them out, and applying a file leaves them as they are.

import { commentText } from "../../kernel/cib/comment.ts";
import { childNamed, type Element, withAttributes, withChildren } from "../../kernel/cib/element.ts";
import { KEPT } from "../edits/standstill.ts";
import { isAgentName, isAgentWritten, referencedIds } from "../records/agent-written.ts";
import { HOLD } from "../records/cluster-stop.ts";
import { safetyKindOf } from "../records/safety-state.ts";

/** Elements that hold nvpairs. */
export const OPTION_SETS: ReadonlySet<string> = new Set([
  "instance_attributes",
  "meta_attributes",
  "utilization",
  "cluster_property_set",
]);

const CLUSTER_STATE =
  /^(systole-.+|dc-version|cluster-infrastructure|have-watchdog|last-lrm-refresh|maintenance-mode)$/;
const SECTIONS_WITH_STATE = ["crm_config", "nodes", "resources"];

/** Whether it is from `resource move`, here or under Pacemaker, or remembers for `cluster start` where a service ran. */
export function isMove({ name, attributes: { id = "" } }: Element): boolean {
  return name === "rsc_location" && (/^cli-(prefer|ban)-/.test(id) || id.startsWith(`${HOLD}-`));
}

/** Whether it is the set of options by which `cluster stop` holds all services. */
function isHold({ name, attributes }: Element): boolean {
  return name === "cluster_property_set" && attributes["id"] === HOLD;
}

/** Whether commands and agents write into this set: it has no rule, and is not borrowed. */
export function isWritable({ attributes, children }: Element): boolean {
  return attributes["id-ref"] === undefined && children.every(({ name }) => name !== "rule");
}

/** Whether a set of options holds always, and has no precedence of its own. */
export function isPlain(set: Element): boolean {
  return isWritable(set) && set.attributes["score"] === undefined;
}

/** A writable set, with the section and the element that it stands in. */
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

/** Recognises the values of agents, also in a file. A name that an agent has written for one node is the agent's on all nodes. */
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

/** Such as the time of the last restart. */
const isResourceRecord: PairTest = (pair, { set }) =>
  set.name === "meta_attributes" && nameOf(pair).startsWith("systole-");

const isClusterState: PairTest = (pair, place) => {
  const name = nameOf(pair);
  if (place.section === "crm_config") return CLUSTER_STATE.test(name) && !name.startsWith(KEPT);
  if (place.section === "resources") return isResourceRecord(pair, place);
  return name === "standby" || name === "maintenance" || safetyKindOf("node", name) !== undefined;
};

/** The pairs that pass a test, and the plain sets that say nothing without them. What another element refers to has to be in a file; nodes stay in any case. */
function select(configuration: Element, referenced: ReadonlySet<string>, test: PairTest): Set<Element> {
  const found = new Set<Element>();
  for (const place of writableSets(configuration)) {
    const isFree = ({ attributes }: Element): boolean =>
      place.section === "nodes" || !referenced.has(attributes["id"] ?? "");
    const pairs = place.set.children.filter((child) => commentText(child) === undefined);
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
  const kept = parent.children.filter((child) => !unwanted.has(child));
  return withChildren(
    parent,
    kept.map((child) => without(child, unwanted)),
  );
}

function withPropertyNames(configuration: Element, rename: (name: string) => string): Element {
  const renamed = (one: Element): Element =>
    one.name === "nvpair" && nameOf(one) !== ""
      ? withAttributes(one, { name: rename(nameOf(one)) })
      : withChildren(one, one.children.map(renamed));
  return withChildren(
    configuration,
    configuration.children.map((section) => (section.name === "crm_config" ? renamed(section) : section)),
  );
}

/** What a file is to say of a running <configuration>. Properties that `cluster stop` has set aside have their own names. */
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

/** The part of a file's <configuration> that may be applied. */
export interface Applicable {
  readonly configuration: Element;
  /** The values of agents in the file, which earlier releases have exported: `db-data-status of n1`. */
  readonly ignored: readonly string[];
}

/** A file's <configuration> without the values that belong to agents and the cluster. */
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
