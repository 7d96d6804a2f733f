// Finds what a resource depends on and what depends on it, from the orderings and colocations of a configuration.

import { childrenNamed, type Element } from "../kernel/cib/element.ts";
import { append } from "../kernel/objects.ts";
import { makeResolver } from "./cib/attribute-sets.ts";
import { idOf } from "./cib/elements.ts";
import { baseId, isResource, primitivesIn, resourceIds } from "./cib/resources.ts";
import { configSection, constraintsOf } from "./cib/sections.ts";
import { resourcePlaces } from "./edits/plan.ts";
import { tagsOf } from "./edits/tag.ts";
import { readResourcePattern } from "./values/pattern.ts";
import { isPromotedRole, isUnpromotedRole, parseBoolean } from "./values/text.ts";

/** As many as one picture can show. */
export const MAX_RESOURCES = 16;
const MAX_DEPENDENCIES = 60;

export interface Dependency {
  readonly constraint: string;
  readonly kind: "order" | "colocation" | "anti-colocation";
  /** The resource that acts first, or is placed first. */
  readonly primary: string;
  readonly dependent: string;
  readonly mandatory: boolean;
  /** A few words about the primary, such as `promote first`. */
  readonly label: string;
  /** A sentence. */
  readonly text: string;
}

export interface DependencyGraph {
  /** Outermost resources, nearest first. The first contains the resource itself. */
  readonly resources: readonly string[];
  /** Between these resources or their members. */
  readonly dependencies: readonly Dependency[];
  /** False if a limit has left some out. */
  readonly complete: boolean;
}

interface Side {
  readonly ids: readonly string[];
  /** The action in an ordering, the role in a colocation. */
  readonly part: string | undefined;
}

/** Relates each primary to each dependent. The pairs are not listed: two sets of 500 have 250,000. */
interface Relation extends Pick<Dependency, "constraint" | "kind" | "mandatory"> {
  readonly primary: Side;
  readonly dependent: Side;
  /** A colocation that nodes with an equal attribute satisfy. */
  readonly spansNodes?: boolean;
  /** Completes the sentence. */
  readonly remark?: string | undefined;
}

/** Follows dependencies in each direction, but not to the other dependents of what the resource depends on. */
export function dependencyGraph(cib: Element, id: string): DependencyGraph {
  const names = new Names(cib);
  const { outermost } = names;
  const start = outermost.get(id);
  if (start === undefined) return { resources: [], dependencies: [], complete: true };
  const relations = constraintsOf(cib).flatMap((constraint) => relationsOf(constraint, names));
  const { shown, complete } = nearest(start, relations, (one) => outermost.get(one) ?? one);
  const isShown = (one: string): boolean => shown.has(outermost.get(one) ?? one);
  const all = relations.flatMap((relation) => {
    const [primaries = [], dependents = []] = [relation.primary, relation.dependent].map(({ ids }) =>
      ids.filter(isShown).slice(0, MAX_DEPENDENCIES + 1),
    );
    return primaries.flatMap((primary) =>
      dependents.filter((one) => one !== primary).map((dependent) => described(relation, primary, dependent)),
    );
  });
  const isOwn = (one: Dependency): boolean => [one.primary, one.dependent].some((end) => outermost.get(end) === start);
  return {
    resources: [...shown],
    dependencies: [...all.filter(isOwn), ...all.filter((one) => !isOwn(one))].slice(0, MAX_DEPENDENCIES),
    complete: complete && all.length <= MAX_DEPENDENCIES,
  };
}

/** A breadth-first search that alternates between the two directions, so that neither takes all the room. */
function nearest(start: string, relations: readonly Relation[], outermost: (id: string) => string) {
  const search = function* (from: "primary" | "dependent", to: "primary" | "dependent"): Generator<string> {
    const found = new Set([start]);
    for (const id of found) {
      for (const relation of relations) {
        if (!relation[from].ids.some((one) => outermost(one) === id)) continue;
        for (const next of relation[to].ids.map(outermost)) {
          if (!found.has(next)) yield next;
          found.add(next);
        }
      }
    }
  };
  const shown = new Set([start]);
  const searches = [search("dependent", "primary"), search("primary", "dependent")];
  for (let turn = searches.shift(); turn !== undefined; turn = searches.shift()) {
    const next = turn.next();
    if (next.done) continue;
    if (shown.size >= MAX_RESOURCES && !shown.has(next.value)) return { shown, complete: false };
    shown.add(next.value);
    searches.push(turn);
  }
  return { shown, complete: true };
}

/** What the constraints and groups of one configuration say about its resources. */
interface Index {
  /** By the id of a resource: the lists of those that it is ordered after or colocated with. */
  readonly primaries: ReadonlyMap<string, readonly (readonly string[])[]>;
  /** Of those, the ones that it is ordered after. */
  readonly predecessors: Index["primaries"];
  /** Of those, the ones on whose node it must run. */
  readonly anchors: Index["primaries"];
  /** By the id of a resource: the lists of those that must run on its node. */
  readonly followers: ReadonlyMap<string, readonly (readonly string[])[]>;
  /** By the id of an outermost resource: the lists of its outermost anchors and followers. */
  readonly partners: Index["primaries"];
  readonly located: readonly LocatedResources[];
}

const indexes = new WeakMap<Element, Index>();

function indexOf(cib: Element): Index {
  const configuration = childrenNamed(cib, "configuration")[0] ?? cib;
  const index = indexes.get(configuration) ?? readIndex(cib);
  indexes.set(configuration, index);
  return index;
}

function readIndex(cib: Element): Index {
  const pairs = [...resourcePlaces(cib).values()].flatMap(({ element }) => neighbours(memberIds(element)));
  const byGroups = () => new Map<string, (readonly string[])[]>(pairs.map(([first, next]) => [next, [[first]]]));
  const primaries = byGroups();
  const predecessors = byGroups();
  const anchors = byGroups();

  const names = new Names(cib);
  const followers = new Map<string, (readonly string[])[]>();
  const partners = new Map<string, (readonly string[])[]>();
  const outermostOf = ({ ids }: Side) => ids.map((id) => names.outermost.get(id) ?? id);
  const relations = constraintsOf(cib).flatMap((constraint) => relationsOf(constraint, names));
  for (const { kind, mandatory, primary, dependent, spansNodes } of relations) {
    if (kind !== "anti-colocation") for (const id of dependent.ids) append(primaries, id, primary.ids);
    if (kind === "order") for (const id of dependent.ids) append(predecessors, id, primary.ids);
    if (kind !== "colocation" || !mandatory) continue;

    for (const id of primary.ids) append(followers, id, dependent.ids);
    if (spansNodes) continue;

    for (const id of dependent.ids) append(anchors, id, primary.ids);
    const [leading, following] = [outermostOf(primary), outermostOf(dependent)];
    for (const id of leading) append(partners, id, following);
    for (const id of following) append(partners, id, leading);
  }

  const locations = constraintsOf(cib).filter(({ name }) => name === "rsc_location");
  const located = locations.map((constraint) => ({ constraint, ids: locatedBy(constraint, names) }));
  return { primaries, predecessors, anchors, followers, partners, located };
}

/**
 * The primitives that a primitive follows, directly or not, by its group, an ordering or a colocation. Nearest first.
 */
export function* prerequisitesOf(
  cib: Element,
  primitive: string,
  relation: "primaries" | "predecessors" | "anchors" = "primaries",
): Generator<string> {
  const primaries = indexOf(cib)[relation];
  const reached = new Set([primitive]);
  const followed = new Set<string>();

  for (const id of reached) {
    const { element, parents = [] } = resourcePlaces(cib).get(id) ?? {};
    if (id !== primitive && element?.name === "primitive") yield id;
    if (id !== primitive) for (const member of memberIds(element)) reached.add(member);

    // A member follows whatever its group or clone follows.
    for (const own of [id, ...parents.map(idOf).reverse()]) {
      if (followed.has(own)) break;
      followed.add(own);
      for (const other of primaries.get(own)?.flat() ?? []) reached.add(other);
    }
  }
}

/**
 * The primitives that a mandatory colocation ties to an instance of this cloned primitive. None if it is not cloned.
 */
export function followersOfClone(cib: Element, primitive: string): string[] {
  const places = resourcePlaces(cib);
  const place = places.get(primitive);
  const lineage = place === undefined ? [] : [place.element, ...place.parents.toReversed()];
  if (lineage.at(-1)?.name !== "clone") return [];

  const followers = lineage.flatMap((resource) => indexOf(cib).followers.get(idOf(resource))?.flat() ?? []);
  return [...new Set(followers.flatMap((id) => primitivesIn(places.get(id)?.element).map(idOf)))];
}

/** The outermost resources that a mandatory colocation puts on one node with this outermost one, in either direction. */
export function partnersOf(cib: Element, outermost: string): string[] {
  return indexOf(cib).partners.get(outermost)?.flat() ?? [];
}

export interface LocatedResources {
  readonly constraint: Element;
  readonly ids: readonly string[];
}

/** Each location constraint, with the resources that it names. */
export function locatedResources(cib: Element): readonly LocatedResources[] {
  return indexOf(cib).located;
}

function locatedBy(location: Element, names: Names): string[] {
  const { rsc, "rsc-pattern": source } = location.attributes;
  if (rsc !== undefined || source === undefined)
    return [...names.ids(rsc), ...names.sets(location).flatMap(({ ids }) => ids)];

  const read = readResourcePattern(source);
  const wholes = [...new Set(names.outermost.values())];
  return "fault" in read ? [] : wholes.filter((id) => (read.pattern.match(id) === undefined) === read.inverted);
}

function memberIds(resource: Element | undefined): string[] {
  return resource?.children.filter(isResource).map(idOf) ?? [];
}

/** Resolves the names in constraints: resources, tags, templates and references to sets. */
class Names {
  /** By the id of each resource. */
  readonly outermost: ReadonlyMap<string, string>;
  readonly #lists: Map<string, readonly string[]>;
  readonly #resolve: ReturnType<typeof makeResolver>;

  constructor(cib: Element) {
    const tops = configSection(cib, "resources")?.children.filter(isResource) ?? [];
    this.outermost = new Map(tops.flatMap((top) => resourceIds(top).map((id) => [id, idOf(top)])));
    this.#resolve = makeResolver(childrenNamed(cib, "configuration")[0] ?? cib);
    this.#lists = new Map(tagsOf(cib));
    for (const primitive of primitivesIn(configSection(cib, "resources"))) {
      const { template } = primitive.attributes;
      if (template !== undefined) this.#lists.set(template, [...(this.#lists.get(template) ?? []), idOf(primitive)]);
    }
  }

  ids(name = ""): string[] {
    return (this.#lists.get(name) ?? [baseId(name)]).filter((id) => this.outermost.has(id));
  }

  sets(constraint: Element): { ids: string[]; attributes: Element["attributes"] }[] {
    return childrenNamed(constraint, "resource_set")
      .flatMap((set) => this.#resolve(set) ?? [])
      .map((set) => ({ ...set, ids: childrenNamed(set, "resource_ref").flatMap((ref) => this.ids(idOf(ref))) }));
  }
}

function relationsOf(constraint: Element, names: Names): Relation[] {
  if (constraint.name === "rsc_order") return orderings(constraint, names);
  return constraint.name === "rsc_colocation" ? colocations(constraint, names) : [];
}

function orderings(order: Element, names: Names): Relation[] {
  const { first, score, kind = score === "0" ? "Optional" : "Mandatory", "first-action": action } = order.attributes;
  const relation = (primary: Side, dependent: Side, needsAll = true): Relation => ({
    constraint: idOf(order),
    kind: "order",
    mandatory: kind === "Mandatory" && needsAll,
    primary,
    dependent,
    remark: kind !== "Mandatory" ? ", if both are due" : needsAll ? "" : " or of another resource of its set",
  });
  if (first !== undefined) {
    const next = { ids: names.ids(order.attributes["then"]), part: order.attributes["then-action"] ?? action };
    return [relation({ ids: names.ids(first), part: action }, next)];
  }
  const sets = names.sets(order).map((set) => ({ ...set, part: set.attributes["action"] }));
  return [
    ...sets.filter(isSequential).flatMap((set) => neighbours(singles(set)).map(([a, b]) => relation(a, b))),
    ...neighbours(sets).map(([a, b]) => relation(a, b, parseBoolean(a.attributes["require-all"]) ?? true)),
  ];
}

function colocations(colocation: Element, names: Names): Relation[] {
  const { rsc, score: whole = "0", "node-attribute": attribute = "#uname" } = colocation.attributes;
  const relation = (primary: Side, dependent: Side, score = whole): Relation[] => {
    if (Number(score) === 0) return [];
    const mandatory = /INFINITY$/i.test(score) || Math.abs(Number(score)) >= 1_000_000;
    const kind = score.startsWith("-") ? "anti-colocation" : "colocation";
    const spansNodes = attribute !== "#uname";
    const remark = spansNodes ? `, by the node attribute ${attribute}` : "";
    return [{ constraint: idOf(colocation), kind, mandatory, primary, dependent, remark, spansNodes }];
  };

  if (rsc !== undefined) {
    const { "with-rsc": other, "with-rsc-role": otherRole, "rsc-role": role } = colocation.attributes;
    return relation({ ids: names.ids(other), part: otherRole }, { ids: names.ids(rsc), part: role });
  }

  const sets = names.sets(colocation).map((set) => ({ ...set, part: set.attributes["role"] }));
  const within = sets.filter(isSequential).flatMap((set) => {
    const { score = whole, ordering = "group" } = set.attributes;
    const members = singles(set);
    if (score.startsWith("-"))
      return members.flatMap((one, at) => relation({ ...set, ids: set.ids.slice(0, at) }, one, score));
    return neighbours(ordering === "group" ? members : members.toReversed()).flatMap(([a, b]) => relation(a, b, score));
  });

  // Within a set, each member follows the previous one, but a set follows the next set. A sequence takes part with one
  // end.
  const end = (set: (typeof sets)[number], from: number, to?: number): Side =>
    isSequential(set) ? { ...set, ids: set.ids.slice(from, to) } : set;
  return [...within, ...neighbours(sets).flatMap(([a, b]) => relation(end(b, -1), end(a, 0, 1)))];
}

function described(relation: Relation, primary: string, dependent: string): Dependency {
  const { constraint, kind, mandatory, remark = "" } = relation;
  const common = { constraint, kind, mandatory, primary, dependent };
  if (kind === "order") {
    const [first = "start", next = "start"] = [relation.primary.part, relation.dependent.part];
    const text = `The ${next} of ${dependent} waits for the ${first} of ${primary}${remark}.`;
    return { ...common, label: `${first} first`, text };
  }
  const role = roleOf(relation.primary);
  const ownRole = roleOf(relation.dependent);
  const verb = `${mandatory ? "must" : "should"}${kind === "colocation" ? "" : " not"}`;
  return {
    ...common,
    label: `${kind === "colocation" ? "with" : "apart from"} ${role === undefined ? "it" : `its ${role}`}`,
    text: `${ownRole ? `The ${ownRole} of ` : ""}${dependent} ${verb} run with ${role ? `the ${role} of ` : ""}${primary}${remark}.`,
  };
}

function roleOf({ part = "" }: Side): string | undefined {
  if (isPromotedRole(part)) return "primary";
  return isUnpromotedRole(part) ? "replica" : undefined;
}

function isSequential({ attributes }: Pick<Element, "attributes">): boolean {
  return parseBoolean(attributes["sequential"]) ?? true;
}

function singles({ ids, part }: Side): Side[] {
  return ids.map((id) => ({ ids: [id], part }));
}

function neighbours<Item>(items: readonly Item[]): [Item, Item][] {
  return items.flatMap((item, at): [Item, Item][] => {
    const next = items[at + 1];
    return next === undefined ? [] : [[item, next]];
  });
}
