// Slices a CIB down to what can affect one resource's placement: the resources tied to it by constraints, and those
// that all depend on (fence devices, remote connections, failures that disable a node). A slice is scheduled much
// faster, with the same placement, except for the tie-break that prefers the node with fewer resources.

import { childNamed, childrenNamed, type Element, withChildren } from "../../../../kernel/cib/element.ts";
import { append, groupBy } from "../../../../kernel/objects.ts";
import { idOf } from "../../../../model/cib/elements.ts";
import { isPlainState, OCF } from "../../../../model/cib/ocf-codes.ts";
import { baseId, primitivesIn, resourceIds } from "../../../../model/cib/resources.ts";
import { configSection, constraintsOf, filterChildren, mapChildren } from "../../../../model/cib/sections.ts";
import { nodeStates } from "../../../../model/cib/status-section.ts";
import { historiesOf, recordedResult } from "../../../../model/history/entries.ts";
import { isTie, referencedIds } from "./neighbours.ts";

export interface Excerpt {
  readonly cib: Element;
  /** The fraction of the resources included. */
  readonly share: number;
}

/** Indexes a CIB once, and returns the function that gives a resource's excerpt. */
export function excerptsOf(cib: Element): (resource: string) => Excerpt {
  const whole = { cib, share: 1 };
  const resources = configSection(cib, "resources");
  if (resources === undefined || isIndivisible(cib)) return () => whole;

  const index = indexOf(cib, resources);
  const general = generalResources(cib, resources);
  const known = new Map<Element, Excerpt>();
  return (resource) => {
    const owner = index.owners.get(resource) ?? index.owners.get(baseId(resource));
    if (owner === undefined) return whole;
    const cached = known.get(owner);
    if (cached !== undefined) return cached;

    // The iteration includes what it adds.
    const tied = new Set([owner]);
    for (const member of tied) for (const other of index.links.get(member) ?? []) tied.add(other);
    const kept = new Set([...general, ...tied]);
    const share = kept.size / resources.children.length;
    const excerpt = share === 1 ? whole : { cib: slice(cib, index, kept), share };
    for (const member of tied) known.set(member, excerpt);
    return excerpt;
  };
}

function contains(part: Element | undefined, test: (attributes: Element["attributes"]) => boolean): boolean {
  return part !== undefined && (test(part.attributes) || part.children.some((child) => contains(child, test)));
}

/**
 * Whether the CIB cannot be sliced. Where capacity counts, any resource may affect any other. Leaving out a resource
 * could also break an id-ref into it.
 */
function isIndivisible(cib: Element): boolean {
  const properties = configSection(cib, "crm_config");
  const isBalanced = contains(properties, ({ name, value }) => name === "placement-strategy" && value !== "default");
  return isBalanced || contains(childNamed(cib, "configuration"), (attributes) => "id-ref" in attributes);
}

function hasFailed(entry: Element): boolean {
  const expected = /^\d+:\d+:(\d+):/.exec(entry.attributes["transition-key"] ?? "")?.[1];
  const result = recordedResult(entry) ?? OCF.ok;
  return expected === undefined ? !isPlainState(result) : result !== Number(expected);
}

/** The top-level resources and templates that every excerpt includes. */
function generalResources(cib: Element, resources: Element): Element[] {
  const histories = nodeStates(cib).flatMap(historiesOf);
  const failed = new Set(histories.filter((one) => one.children.some(hasFailed)).map((one) => baseId(idOf(one))));
  const templates = new Map(childrenNamed(resources, "template").map((template) => [idOf(template), template]));
  const withAgent = (key: string, wanted: string) => (top: Element) =>
    primitivesIn(top).some(
      ({ attributes }) => (attributes[key] ?? templates.get(attributes["template"] ?? "")?.attributes[key]) === wanted,
    );

  const tops = resources.children;
  const devices = tops.filter(withAgent("class", "stonith"));
  return [
    ...templates.values(),
    // One fence device must remain, so that fencing is possible.
    ...(contains(resources, ({ value }) => value === "unfencing") ? devices : devices.slice(0, 1)),
    ...tops.filter(withAgent("type", "remote")),
    ...tops.filter((top) => contains(top, ({ name }) => name === "remote-node")),
    ...tops.filter((top) => resourceIds(top).some((id) => failed.has(id))),
  ];
}

interface Index {
  /** The top-level resource of each id. */
  readonly owners: ReadonlyMap<string, Element>;
  /** Enough of the ties between top-level resources to connect those of each constraint. */
  readonly links: ReadonlyMap<Element, readonly Element[]>;
  /** The ids that each constraint names. */
  readonly named: ReadonlyMap<Element, readonly string[]>;
  /**
   * For each node state, its histories with their positions, by owner. Orphans and a bundle's implicit resources have
   * none.
   */
  readonly histories: ReadonlyMap<Element, ReadonlyMap<Element | undefined, readonly [number, Element][]>>;
}

function indexOf(cib: Element, resources: Element): Index {
  const owners = new Map(resources.children.flatMap((top) => resourceIds(top).map((id) => [id, top])));
  const named = new Map(constraintsOf(cib).map((constraint) => [constraint, [...referencedIds(cib, constraint)]]));

  const links = new Map<Element, Element[]>();
  for (const [constraint, ids] of named) {
    const [first, ...others] = ids.flatMap((id) => owners.get(id) ?? []);
    if (first === undefined || !isTie(constraint)) continue;
    for (const other of others) {
      append(links, first, other);
      append(links, other, first);
    }
  }

  const byOwner = (state: Element) => groupBy(historiesOf(state).entries(), ([, one]) => owners.get(baseId(idOf(one))));
  const histories = new Map(childNamed(cib, "status")?.children.map((state) => [state, byOwner(state)]));
  return { owners, links, named, histories };
}

function slice(cib: Element, { owners, named, histories }: Index, kept: ReadonlySet<Element>): Element {
  const ids = new Set([...kept].flatMap(resourceIds));
  const isKept = (id: string) => ids.has(id) || !owners.has(id);
  const stays = (part: Element) => {
    const meant = named.get(part);
    if (meant !== undefined) return isTie(part) ? meant.every(isKept) : meant.some(isKept);
    return (part.name !== "resource_ref" && part.name !== "obj_ref") || isKept(idOf(part));
  };
  const pruned = (part: Element): Element => mapChildren(filterChildren(part, stays), pruned);

  const sliced = (part: Element): Element => {
    if (part.name === "resources") return filterChildren(part, (top) => kept.has(top));
    if (part.name === "constraints" || part.name === "tags") return pruned(part);
    if (part.name !== "node_state") return part;

    const entries = [undefined, ...kept]
      .flatMap((owner) => histories.get(part)?.get(owner) ?? [])
      .sort(([one], [other]) => one - other)
      .map(([, entry]) => entry);
    const replaced = (list: Element) => (list.name === "lrm_resources" ? withChildren(list, entries) : list);
    return mapChildren(part, (child) => mapChildren(child, replaced));
  };
  return mapChildren(cib, (half) => mapChildren(half, sliced));
}
