// Shared types and lookups for edits. An edit function returns CIB changes with a summary, or a refusal with a reason
// and a remedy.

import { applyEdits } from "../../kernel/cib/edits.ts";
import { childNamed, type Element, element } from "../../kernel/cib/element.ts";
import { stepOf as stepTo } from "../../kernel/cib/version.ts";
import type { ErrorCode } from "../../kernel/error-codes.ts";
import type { CibEdit, CibPath } from "../../kernel/messages.ts";
import { memoize } from "../../kernel/objects.ts";
import { idOf, subtree } from "../cib/elements.ts";
import { implicitResource } from "../cib/implicit-resources.ts";
import { remoteNodes } from "../cib/remote-nodes.ts";
import { baseId, isResource, templateOf } from "../cib/resources.ts";
import { CONSTRAINTS, configSection, configuredNodes, NODES, RESOURCES } from "../cib/sections.ts";
import { nodeStates } from "../cib/status-section.ts";
import { didYouMean } from "../nearest.ts";
import { isTrue } from "../values/text.ts";
import { abridged } from "../values/wording.ts";

/** No edits means that the CIB is already in the requested state. */
export interface EditPlan {
  readonly edits: readonly CibEdit[];
  /**
   * The edits to send instead of `CONFIRMATION` (cib/confirmation.ts) if `edits` is empty. That request needs quorum,
   * which a change of the status must not.
   */
  readonly confirmation?: readonly CibEdit[];
  /** One sentence for the user. */
  readonly summary: string;
  /** Side effects and remaining obstacles. */
  readonly notes: readonly string[];
  /** The notes that warn of a risk. The other notes report what was done, so a preview leaves them out. */
  readonly cautions?: readonly string[];
}

export interface Refused {
  readonly refused: string;
  /** Defaults to "not-found". */
  readonly code?: ErrorCode;
}

export type EditResult = EditPlan | Refused;

export function plan(edits: readonly CibEdit[], summary: string, notes: readonly string[] = []): EditPlan {
  return { edits, summary, notes };
}

/** One plan that carries out the parts in order. */
export function joinPlans(parts: readonly EditPlan[], summary: string): EditPlan {
  const edits = parts.flatMap((part) => part.edits);
  const notes = [...new Set(parts.flatMap((part) => part.notes))];
  const cautions = [...new Set(parts.flatMap((part) => part.cautions ?? []))];
  return { edits, summary, notes, ...(cautions.length > 0 && { cautions }) };
}

/** Plans each item on the CIB that the earlier ones leave. One refusal refuses all. */
export function planInTurn<Item>(
  cib: Element,
  items: readonly Item[],
  planItem: (now: Element, item: Item) => EditResult,
): EditPlan[] | Refused {
  const parts: EditPlan[] = [];
  let now = cib;
  for (const item of items) {
    const part = planItem(now, item);
    if ("refused" in part) return part;
    const edited = applyEdits(now, part.edits);
    if (!edited.ok) return { refused: edited.reason, code: edited.code };
    now = edited.cib;
    parts.push(part);
  }
  return parts;
}

/** Appends notes that warn of a risk. */
export function withCautions(base: EditPlan, cautions: readonly string[]): EditPlan {
  return joinPlans([base, { edits: [], summary: "", notes: cautions, cautions }], base.summary);
}

export interface ResourcePlace {
  readonly element: Element;
  readonly path: CibPath;
  /** Enclosing clone and group, outermost first. */
  readonly parents: readonly Element[];
  /** True also if only its template has the class stonith. */
  readonly isFenceDevice: boolean;
}

/** Elements are immutable, so each section is indexed once. */
const placesIn = memoize((section: Element) => {
  const places = new Map<string, ResourcePlace>();
  const collect = (parent: Element, path: CibPath, parents: readonly Element[]): void => {
    for (const child of parent.children.filter(isResource)) {
      const here = [...path, stepTo(child)];
      const isFenceDevice = (templateOf(section, child) ?? child).attributes["class"] === "stonith";
      if (!places.has(idOf(child))) places.set(idOf(child), { element: child, path: here, parents, isFenceDevice });
      collect(child, here, [...parents, child]);
    }
  };

  collect(section, RESOURCES, []);
  return places;
});

/** All resources by id, in document order. */
export function resourcePlaces(cib: Element): ReadonlyMap<string, ResourcePlace> {
  const section = configSection(cib, "resources");
  return section === undefined ? new Map() : placesIn(section);
}

export function putConstraint(element: Element): CibEdit {
  return { edit: "put", parent: CONSTRAINTS, element };
}

export function deleteConstraint(constraint: Element): CibEdit {
  return { edit: "delete", path: [...CONSTRAINTS, stepTo(constraint)] };
}

export { stepTo };

/** Finds a resource, or suggests the nearest name. An instance id (`db:0`) resolves to its primitive. */
export function findResource(cib: Element, id: string): ResourcePlace | Refused {
  const places = resourcePlaces(cib);
  const found = places.get(id) ?? places.get(baseId(id));
  if (found !== undefined) return found;
  const { bundle, kind } = implicitResource(cib, id) ?? {};
  if (bundle !== undefined) return { refused: `"${id}" is the ${kind} of a replica. Name its bundle, "${bundle}".` };
  const ids = [...places.keys()];
  const hint = ids.length === 0 ? " No resources are configured." : ' "systole resource list" lists them.';
  return { refused: `There is no resource "${id}".${didYouMean(id, ids) || hint}` };
}

function nodePlaces(cib: Element): AnyNode[] {
  return configuredNodes(cib).map((element) => {
    const id = element.attributes["id"] ?? "";
    return { element, id, name: element.attributes["uname"] ?? id };
  });
}

/** A cluster, remote or guest node. */
export interface AnyNode {
  /** Absent for a remote or guest node without a <node> entry. */
  readonly element?: Element;
  readonly id: string;
  readonly name: string;
}

/** The configured remote nodes, and former ones that still have a state. */
function remoteNames(cib: Element): string[] {
  const names = [...remoteNodes(cib).keys()];
  for (const { attributes } of nodeStates(cib)) {
    if (isTrue(attributes["remote_node"])) names.push(attributes["uname"] ?? attributes["id"] ?? "");
  }
  return names;
}

/** The members, and the remote and guest nodes. */
export function allNodes(cib: Element): AnyNode[] {
  const places = nodePlaces(cib);
  const listed = new Set(places.map((place) => place.name));
  const others = [...new Set(remoteNames(cib))].filter((name) => name !== "" && !listed.has(name));
  return [...places, ...others.map((name) => ({ id: name, name }))];
}

/** Resolves the node argument of a command: a member, or a remote or guest node. */
export function findAnyNode(cib: Element, name: string): AnyNode | Refused {
  return nodePlaces(cib).find((place) => place.name === name) ?? findNodeAmong(allNodes(cib), name);
}

/**
 * The <node> element of a node, or a new one. A remote or guest node gets its <node> with its first permanent
 * attribute.
 */
export function nodeEntry({ element: listed, id, name }: AnyNode): Element {
  return listed ?? element("node", { type: "remote", id, uname: name });
}

/** Adds the <node> if it is missing. */
export function nodeEntryEdits(node: AnyNode): CibEdit[] {
  return node.element === undefined ? [{ edit: "put", parent: NODES, element: nodeEntry(node) }] : [];
}

const MAX_LISTED_NODES = 16;

/** Finds a node by name (case-insensitive) or id, or suggests the nearest name. */
export function findNodeAmong<Place extends AnyNode>(places: readonly Place[], name: string): Place | Refused {
  const wanted = name.toLowerCase();
  const found = places.find((node) => node.name.toLowerCase() === wanted) ?? places.find((node) => node.id === name);
  if (found !== undefined) return found;
  const names = places.map((node) => node.name);
  const list =
    names.length === 0 ? " No nodes are configured." : ` The nodes are ${abridged(names, MAX_LISTED_NODES)}.`;
  return { refused: `There is no node "${name}".${didYouMean(name, names) || list}` };
}

/** A unique id: `wanted`, with a numeric suffix if necessary. */
export function freshId(cib: Element, wanted: string): string {
  return idMaker(cib)(wanted);
}

export type IdMaker = (wanted: string) => string;

/** Like `freshId`, for several ids in one change. */
export function idMaker(cib: Element): IdMaker {
  const taken = new Set(subtree(childNamed(cib, "configuration")).map(idOf));
  return (wanted) => {
    const base = asId(wanted);
    let id = base;
    for (let number = 1; taken.has(id) && number <= taken.size; number += 1) id = `${base}-${number}`;
    taken.add(id);
    return id;
  };
}

function asId(text: string): string {
  const cleaned = text.replace(/[^\p{L}\p{N}._-]/gu, ".");
  return /^[\p{L}_]/u.test(cleaned) ? cleaned : `_${cleaned}`;
}
