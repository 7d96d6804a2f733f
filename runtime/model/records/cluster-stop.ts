// Reads the record that `systole cluster stop` keeps in the configuration until everything runs again: a property set
// that keeps all resources stopped and notes the previous state. See edits/cluster-stop.ts for the edits. The set is
// called the hold. An incarnation is one run of a node's process, numbered in ascending order.

import { childNamed, childrenNamed, type Element } from "../../kernel/cib/element.ts";
import { memoize } from "../../kernel/objects.ts";
import { literalValue } from "../cib/attribute-sets.ts";
import { remoteNodes } from "../cib/remote-nodes.ts";
import { configSection, configuredNode } from "../cib/sections.ts";
import { nodeState, nodeStates } from "../cib/status-section.ts";
import { commandLine } from "../command-line.ts";
import { isTrue } from "../values/text.ts";
import { listed, plural } from "../values/wording.ts";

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

/**
 * An attribute of each member's <node_state> while the cluster waits for missing nodes: when the services start without
 * them, in ISO 8601. It is in the status, so that it outlasts a coordinator, but not another power cut.
 */
export const STARTS_AT = "systole-starts-at";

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
 * The ids of the members and remote nodes that the automatic start waits for. Undefined if that start was not
 * requested, or the stop is not over: a member still runs in the incarnation that it had at the stop.
 */
export function awaitedNodes(
  cib: Element,
  incarnationOf: (id: number) => number | undefined,
): readonly string[] | undefined {
  if (!isTrue(noteOf(cib, "startAgain"))) return undefined;

  const members = incarnationsIn(cib, "nodes").map(([id = 0, before = 0]) => ({ id, before, now: incarnationOf(id) }));
  const isStopping = members.some(({ before, now }) => now !== undefined && now <= before);
  const missing = members.filter(({ now }) => now === undefined).map(({ id }) => `${id}`);
  return isStopping || missing.length === members.length ? undefined : [...missing, ...missingRemoteNodes(cib)];
}

/** The recorded value of `STARTS_AT`. */
export function startTimeOf(cib: Element): string | undefined {
  if (holdOf(cib) === undefined) return undefined;
  return nodeStates(cib).find(({ attributes }) => STARTS_AT in attributes)?.attributes[STARTS_AT];
}

function nodeNames(cib: Element, ids: readonly string[]): string[] {
  return ids.map((id) => configuredNode(cib, id)?.attributes["uname"] ?? id);
}

export function formatNodeIds(cib: Element, ids: readonly string[]): string {
  return listed(nodeNames(cib, ids));
}

/** The wait of the automatic start for missing nodes. All views take their wording from here. */
export interface StartWait {
  /** In ISO 8601. */
  readonly until: string;
  /** A clause that says which nodes are awaited, and when the services start without them. */
  readonly text: string;
  /** The command that starts the services at once. */
  readonly command: string;
}

/** Undefined unless the automatic start waits. */
export function startWaitOf(cib: Element): StartWait | undefined {
  const until = startTimeOf(cib);
  if (until === undefined) return undefined;

  const members = nodesBefore(cib).filter((id) => nodeState(cib, id)?.attributes[STARTS_AT] === undefined);
  const names = nodeNames(cib, [...members, ...missingRemoteNodes(cib)]);
  const [are, them] = [plural(names.length, "is", "are"), plural(names.length, "it", "them")];
  return {
    until,
    text: `the cluster was stopped, and starts its services when ${listed(names) || "its nodes"} ${are} back, or without ${them} at ${until}`,
    command: commandLine("cluster", "start", ...(names.length === 0 ? [] : ["--without", names.join(",")])),
  };
}

export function formatStartWait(cib: Element): string | undefined {
  return startWaitOf(cib)?.text;
}
