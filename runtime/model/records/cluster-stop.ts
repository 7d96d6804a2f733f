// Reads the record that `systole cluster stop` keeps in the configuration until everything runs again: a property set
// that keeps all resources stopped and notes the previous state. See edits/cluster-stop.ts for the edits. The set is
// called the hold. An incarnation is one run of a node's process, numbered in ascending order.

import { childNamed, childrenNamed, type Element } from "../../kernel/cib/element.ts";
import { memoize } from "../../kernel/objects.ts";
import { literalValue } from "../cib/attribute-sets.ts";
import { remoteNodes } from "../cib/remote-nodes.ts";
import { configSection } from "../cib/sections.ts";
import { isTrue } from "../values/text.ts";

/** The id of that property set, and the prefix of all related ids. */
export const HOLD = "systole-cluster-stop";

/** Systole's own properties in the set. Nodes are listed as `id:incarnation`: `1:5 2:7`. */
export const NOTES = {
  /** The members at the time of the stop, which must return before resources start. */
  nodes: "systole-nodes-before",
  /** The resources that ran. */
  services: "systole-services-before",
  /** Start the resources automatically when the nodes are back. */
  startAgain: "systole-start-again",
  /** The nodes that must exit, once all resources are stopped. */
  ending: "systole-nodes-end",
  /** Those of the exiting nodes on which nothing was left running. */
  empty: "systole-nodes-empty",
  /** The names of the remote nodes that were online at the time of the stop. */
  remotes: "systole-remote-nodes-before",
  /** The names of all remote nodes on which nothing was left running. */
  emptyRemotes: "systole-remote-nodes-empty",
} as const;

export function propertySets(cib: Element): readonly Element[] {
  return childrenNamed(configSection(cib, "crm_config"), "cluster_property_set");
}

/** The property set of `cluster stop`. Undefined unless the cluster is stopped. */
export function holdOf(cib: Element): Element | undefined {
  return propertySets(cib).find(({ attributes }) => attributes["id"] === HOLD);
}

export function noteOf(cib: Element, note: keyof typeof NOTES): string | undefined {
  const pairs = childrenNamed(holdOf(cib), "nvpair");
  return pairs.find(({ attributes }) => attributes["name"] === NOTES[note])?.attributes["value"];
}

function splitList(text: string | undefined): readonly string[] {
  return text?.split(" ").filter((item) => item !== "") ?? [];
}

function incarnationsIn(cib: Element, note: "nodes" | "ending" | "empty"): readonly (readonly number[])[] {
  return splitList(noteOf(cib, note)).map((entry) => entry.split(":").map(Number));
}

export function nodesBefore(cib: Element): readonly string[] {
  return incarnationsIn(cib, "nodes").map(([id]) => `${id}`);
}

export function emptyRemoteNodes(cib: Element): readonly string[] {
  return splitList(noteOf(cib, "emptyRemotes"));
}

/**
 * The remote nodes that were stopped with the cluster, and whose daemon has not answered since. Until then, they have
 * the attribute `shutdown`.
 */
export function missingRemoteNodes(cib: Element): readonly string[] {
  const empty = new Set(emptyRemoteNodes(cib));
  const configured = remoteNodes(cib);
  return splitList(noteOf(cib, "remotes")).filter((name) => {
    if (!empty.has(name) || !configured.has(name)) return false;

    const state = childNamed(childNamed(cib, "status"), "node_state", name);
    const attributes = childNamed(state, "transient_attributes");
    return state === undefined || literalValue(attributes, "instance_attributes", "shutdown") !== undefined;
  });
}

export function ranBefore(cib: Element): readonly string[] {
  return splitList(noteOf(cib, "services"));
}

/** True if this incarnation must exit as part of the cluster stop. */
export function mustExit(cib: Element, id: number, incarnation: number): boolean {
  return endingIn(cib).some(([node, noted]) => node === id && noted === incarnation);
}

/** Cached, because a node asks before and after each input. */
const endingIn = memoize((cib: Element) => incarnationsIn(cib, "ending"));

/** The node's incarnation, if it exited in the cluster stop with nothing left running. */
export function cleanlyStoppedIncarnation(cib: Element, id: string): number | undefined {
  return incarnationsIn(cib, "empty").find(([node]) => `${node}` === id)?.[1];
}

/**
 * True if automatic start was requested and all previous nodes are back. A member is back once it has a later
 * incarnation than at the stop.
 */
export function isDueToStart(cib: Element, incarnationOf: (id: number) => number | undefined): boolean {
  if (!isTrue(noteOf(cib, "startAgain")) || missingRemoteNodes(cib).length > 0) return false;
  const incarnations = incarnationsIn(cib, "nodes");
  return incarnations.length > 0 && incarnations.every(([id = 0, before = 0]) => (incarnationOf(id) ?? 0) > before);
}
