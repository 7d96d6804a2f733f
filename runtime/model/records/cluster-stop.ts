// What `systole cluster stop` leaves in the configuration until everything runs again: a set of cluster options of its own, which holds all
// services, and what was there before. The edits that make and remove it are in edits/standstill.ts.

import { childNamed, childrenNamed, type Element } from "../../kernel/cib/element.ts";
import { isTrue } from "../values/text.ts";

/** The set of options that holds the services, and the beginning of the ids of what belongs to it. */
export const HOLD = "systole-cluster-stop";

/** The options in it that only Systole reads. Of nodes they name the lives: `1:5 2:7`. */
export const NOTES = {
  /** The nodes that were there. They are to be back before the services start. */
  nodes: "systole-nodes-before",
  /** The resources that ran. */
  services: "systole-services-before",
  /** The services start by themselves when the nodes are back. */
  startAgain: "systole-start-again",
  /** The nodes that end, now that all services are stopped. */
  ending: "systole-nodes-end",
  /** Those of them on which nothing ran any more. */
  empty: "systole-nodes-empty",
} as const;

/** All sets of cluster options. */
export function propertySets(cib: Element): readonly Element[] {
  return childrenNamed(childNamed(childNamed(cib, "configuration"), "crm_config"), "cluster_property_set");
}

/** The set that holds the services; undefined while the cluster may run them. */
export function holdOf(cib: Element): Element | undefined {
  return propertySets(cib).find(({ attributes }) => attributes["id"] === HOLD);
}

/** One of the notes. */
export function noteOf(cib: Element, note: keyof typeof NOTES): string | undefined {
  const pairs = childrenNamed(holdOf(cib), "nvpair");
  return pairs.find(({ attributes }) => attributes["name"] === NOTES[note])?.attributes["value"];
}

function words(text: string | undefined): readonly string[] {
  return text?.split(" ").filter((word) => word !== "") ?? [];
}

function livesIn(cib: Element, note: "nodes" | "ending" | "empty"): readonly (readonly number[])[] {
  return words(noteOf(cib, note)).map((entry) => entry.split(":").map(Number));
}

/** Ids of the nodes that were there when the services were stopped. */
export function nodesBefore(cib: Element): readonly string[] {
  return livesIn(cib, "nodes").map(([id]) => `${id}`);
}

/** The resources that ran when they were stopped. */
export function ranBefore(cib: Element): readonly string[] {
  return words(noteOf(cib, "services"));
}

/** Whether this life of a node is one of those that end. */
export function endsWithAll(cib: Element, id: number, incarnation: number): boolean {
  return livesIn(cib, "ending").some(([node, life]) => node === id && life === incarnation);
}

/** The life of a node that ended with all others and left nothing running. */
export function emptyLifeOf(cib: Element, id: string): number | undefined {
  return livesIn(cib, "empty").find(([node]) => `${node}` === id)?.[1];
}

/** Whether all nodes that were there are back, and the services are to start by themselves then. */
export function isDueToStart(cib: Element, lifeOf: (id: number) => number | undefined): boolean {
  if (!isTrue(noteOf(cib, "startAgain"))) return false;
  const lives = livesIn(cib, "nodes");
  return lives.length > 0 && lives.every(([id = 0, before = 0]) => (lifeOf(id) ?? 0) > before);
}
