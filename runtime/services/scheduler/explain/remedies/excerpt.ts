// Slices a CIB down to what can affect one resource's placement: the resources tied to it by constraints, and those that all depend on (fence devices, remote
// connections, failures that disable a node). A slice is scheduled much faster, with the same placement, except for the tie-break that prefers the node with
// fewer resources.

import { childNamed, childrenNamed, type Element, withChildren } from "../../../../kernel/cib/element.ts";
import { baseId } from "../../../../model/cib/resources.ts";
import { mapChildren } from "../../../../model/cib/sections.ts";
import { historiesOf } from "../../../../model/history/entries.ts";
import { referencedIds } from "./neighbours.ts";

export interface Excerpt {
  readonly cib: Element;
  /** Nothing was left out. */
  readonly whole: boolean;
  /** The fraction of the resources included. */
  readonly share: number;
}

interface Entry {
  readonly element: Element;
  readonly ids: readonly string[];
  /** Included in every excerpt. */
  readonly general: boolean;
}

/** A node's resource histories by id, with their positions. */
interface History {
  readonly byId: ReadonlyMap<string, readonly (readonly [place: number, entry: Element])[]>;
  /** Histories of orphaned and implicit bundle resources. */
  readonly others: readonly (readonly [place: number, entry: Element])[];
}

const TIES: ReadonlySet<string> = new Set(["rsc_colocation", "rsc_order"]);

function idsBelow(part: Element): string[] {
  const own = part.attributes["id"];
  const below = part.children.filter(({ name }) => ["primitive", "group", "clone", "master"].includes(name));
  return [...(own === undefined ? [] : [own]), ...below.flatMap(idsBelow)];
}

/** True if an nvpair with that name (and value, if given) is anywhere below. */
function hasPair(part: Element, name: string, value?: string): boolean {
  const { attributes } = part;
  if (part.name === "nvpair" && attributes["name"] === name && (value === undefined || attributes["value"] === value)) {
    return true;
  }
  return part.children.some((child) => hasPair(child, name, value));
}

/** Leaving out a resource could break an id-ref into it. */
function hasReferences(part: Element | undefined): boolean {
  return part !== undefined && (part.attributes["id-ref"] !== undefined || part.children.some(hasReferences));
}

function failed({ attributes }: Element): boolean {
  const wanted = /^\d+:\d+:(\d+):/.exec(attributes["transition-key"] ?? "")?.[1];
  const result = attributes["rc-code"] ?? "0";
  return wanted === undefined ? !["0", "7", "8"].includes(result) : result !== wanted;
}

/** The attributes of a resource's primitives, merged with their templates'. */
function primitivesBelow(part: Element, templates: ReadonlyMap<string, Element>): Element["attributes"][] {
  if (part.name !== "primitive") return part.children.flatMap((child) => primitivesBelow(child, templates));
  return [{ ...templates.get(part.attributes["template"] ?? "")?.attributes, ...part.attributes }];
}

export class Excerpts {
  readonly #cib: Element;
  readonly #entries: readonly Entry[] = [];
  readonly #owner = new Map<string, number>();
  /** Union-find forest of the entries that constraints tie together. */
  readonly #tied: number[] = [];
  readonly #histories = new Map<Element, History>();
  readonly #constraints: readonly { readonly element: Element; readonly ids: readonly string[] }[] = [];
  readonly #known = new Map<number, Excerpt>();
  /** Set if any resource may affect any other. */
  readonly #indivisible: boolean;

  constructor(cib: Element) {
    this.#cib = cib;
    const configuration = childNamed(cib, "configuration");
    const resources = childNamed(configuration, "resources");
    const options = childNamed(configuration, "crm_config");
    const balanced =
      options !== undefined &&
      hasPair(options, "placement-strategy") &&
      !hasPair(options, "placement-strategy", "default");
    this.#indivisible = balanced || hasReferences(configuration) || resources === undefined;
    if (this.#indivisible || resources === undefined) return;
    const broken = this.#failedIds();
    const unfencing = hasPair(resources, "provides", "unfencing") || hasPair(resources, "requires", "unfencing");
    const templates = new Map(
      childrenNamed(resources, "template").map((element) => [element.attributes["id"] ?? "", element]),
    );
    let device = false;
    this.#entries = resources.children.map((element) => {
      const ids = idsBelow(element);
      const primitives = primitivesBelow(element, templates);
      const isDevice = primitives.some((attributes) => attributes["class"] === "stonith");
      // One fence device must remain, so that fencing is possible.
      const needed = isDevice && (unfencing || !device);
      device ||= isDevice;
      const connects = primitives.some(({ type }) => type === "remote") || hasPair(element, "remote-node");
      const general = needed || connects || element.name === "template" || ids.some((id) => broken.has(id));
      return { element, ids, general };
    });
    this.#entries.forEach(({ ids }, i) => {
      this.#tied.push(i);
      for (const id of ids) this.#owner.set(id, i);
    });
    this.#constraints = (childNamed(configuration, "constraints")?.children ?? []).map((element) => ({
      element,
      ids: [...referencedIds(cib, element)],
    }));
    for (const { element, ids } of this.#constraints) if (TIES.has(element.name)) this.#tie(ids);
    for (const state of childNamed(cib, "status")?.children ?? []) this.#histories.set(state, this.#historyOf(state));
  }

  #failedIds(): ReadonlySet<string> {
    const ids = new Set<string>();
    for (const state of childNamed(this.#cib, "status")?.children ?? []) {
      for (const entry of historiesOf(state)) {
        if (entry.children.some(failed)) ids.add(baseId(entry.attributes["id"] ?? ""));
      }
    }
    return ids;
  }

  #historyOf(state: Element): History {
    const byId = new Map<string, (readonly [number, Element])[]>();
    const others: (readonly [number, Element])[] = [];
    historiesOf(state).forEach((entry, place) => {
      const id = baseId(entry.attributes["id"] ?? "");
      if (!this.#owner.has(id)) others.push([place, entry]);
      else byId.set(id, [...(byId.get(id) ?? []), [place, entry]]);
    });
    return { byId, others };
  }

  #first(entry: number): number {
    let at = entry;
    for (let next = this.#tied[at] ?? at; next !== at; next = this.#tied[at] ?? at) at = next;
    return at;
  }

  #tie(ids: readonly string[]): void {
    const [one, ...others] = ids.flatMap((id) => this.#owner.get(id) ?? []).map((entry) => this.#first(entry));
    if (one === undefined) return;
    for (const other of others) {
      const [low, high] = [
        Math.min(this.#first(one), this.#first(other)),
        Math.max(this.#first(one), this.#first(other)),
      ];
      this.#tied[high] = low;
    }
  }

  of(resource: string): Excerpt {
    const owner = this.#owner.get(resource) ?? this.#owner.get(baseId(resource));
    if (this.#indivisible || owner === undefined) return { cib: this.#cib, whole: true, share: 1 };
    const first = this.#first(owner);
    const known = this.#known.get(first);
    if (known !== undefined) return known;
    const kept = this.#entries.filter(({ general }, i) => general || this.#first(i) === first);
    const whole = kept.length === this.#entries.length;
    const sliced = whole ? this.#cib : this.#without(kept);
    const excerpt = { cib: sliced, whole, share: kept.length / this.#entries.length };
    this.#known.set(first, excerpt);
    return excerpt;
  }

  #without(kept: readonly Entry[]): Element {
    const ids = new Set(kept.flatMap((entry) => entry.ids));
    const isKept = (id: string | undefined) => id === undefined || ids.has(id) || !this.#owner.has(id);
    const fewer = (part: Element): Element => {
      const children = part.children.filter(
        (child) => !["resource_ref", "obj_ref"].includes(child.name) || isKept(child.attributes["id"]),
      );
      return withChildren(
        part,
        children.map((child) => (child.name === "resource_set" ? fewer(child) : child)),
      );
    };
    const constraints = this.#constraints
      .filter(({ element, ids: meant }) => (TIES.has(element.name) ? meant.every(isKept) : meant.some(isKept)))
      .map(({ element }) => (element.children.length === 0 ? element : fewer(element)));
    const section = (part: Element): Element => {
      if (part.name === "resources")
        return withChildren(
          part,
          kept.map(({ element }) => element),
        );
      if (part.name === "constraints") return withChildren(part, constraints);
      return part.name === "tags" ? withChildren(part, part.children.map(fewer)) : part;
    };
    const state = (part: Element): Element => {
      const history = this.#histories.get(part);
      if (history === undefined) return part;
      const entries = [...history.others, ...[...ids].flatMap((id) => history.byId.get(id) ?? [])]
        .sort(([one], [other]) => one - other)
        .map(([, entry]) => entry);
      const replace = (parent: Element, name: string, make: (child: Element) => Element): Element =>
        mapChildren(parent, (child) => (child.name === name ? make(child) : child));
      return replace(part, "lrm", (lrm) => replace(lrm, "lrm_resources", (list) => withChildren(list, entries)));
    };
    return mapChildren(this.#cib, (part) =>
      withChildren(part, part.children.map(part.name === "status" ? state : section)),
    );
  }
}
