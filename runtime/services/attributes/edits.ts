// Reads and edits <transient_attributes> in the status section, with ids as Pacemaker's attribute manager forms them.

import { childrenNamed, type Element, element } from "../../kernel/cib/element.ts";
import type { CibEdit, CibPath } from "../../kernel/messages.ts";
import { flatMap, memoize, NONE } from "../../kernel/objects.ts";
import { nodeState, nodeStatePath, transientPair, transientSets } from "../../model/cib/status-section.ts";
import { clampScore, parseScore } from "../../model/values/score.ts";

const pairsIn = memoize((state: Element) => flatMap(transientSets(state), (set) => childrenNamed(set, "nvpair")));

export function transientPairs(cib: Element, nodeId: string): readonly Element[] {
  const state = nodeState(cib, nodeId);
  return state === undefined ? NONE : pairsIn(state);
}

export function transientAttribute(cib: Element, nodeId: string, name: string): string | undefined {
  return transientPair(nodeState(cib, nodeId), name)?.attributes["value"];
}

/** A current value that is no score counts as 0. */
export function incremented(current: string | undefined, increment: number): string {
  return `${clampScore((parseScore(current ?? "0") ?? 0) + increment)}`;
}

/** Null removes the attribute. Returns undefined if there is nothing to remove. */
export function attributeEdit(cib: Element, nodeId: string, name: string, value: string | null): CibEdit | undefined {
  for (const set of transientSets(nodeState(cib, nodeId))) {
    const found = childrenNamed(set, "nvpair").find((pair) => pair.attributes["name"] === name);
    if (found === undefined) continue;
    const path = pairPath(nodeId, set.attributes["id"] ?? "", found.attributes["id"] ?? "");
    return value === null ? { edit: "delete", path } : { edit: "set", path, attributes: { value } };
  }
  if (value === null) return undefined;
  return { edit: "set", path: pairPath(nodeId, setId(nodeId), pairId(nodeId, name)), attributes: { name, value } };
}

/** The <transient_attributes> with these names and values. Undefined if there are none. */
export function attributesElement(nodeId: string, all: readonly (readonly [string, string])[]): Element | undefined {
  if (all.length === 0) return undefined;

  // Two sets may have had the same name, but an id must be unique.
  const byId = new Map(all.map(([name, value]) => [pairId(nodeId, name), { name, value }]));
  const pairs = [...byId].map(([id, pair]) => element("nvpair", { id, ...pair }));
  return element("transient_attributes", { id: nodeId }, [
    element("instance_attributes", { id: setId(nodeId) }, pairs),
  ]);
}

function setId(nodeId: string): string {
  return `status-${nodeId}`;
}

/**
 * Replaces invalid id characters with a dot, as Pacemaker does. Letters of all scripts stay, because two non-ASCII
 * names of the same length would otherwise get the same id.
 */
function pairId(nodeId: string, name: string): string {
  return `${setId(nodeId)}-${name}`.replaceAll(/[^\p{L}\p{N}\p{M}_.-]/gu, ".");
}

function pairPath(nodeId: string, set: string, pair: string): CibPath {
  return [
    ...nodeStatePath(nodeId),
    { name: "transient_attributes", id: nodeId },
    { name: "instance_attributes", id: set },
    { name: "nvpair", id: pair },
  ];
}
