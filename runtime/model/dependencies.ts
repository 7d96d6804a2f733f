// Finds what a resource depends on and what depends on it, from the orderings, colocations and groups of a
// configuration. `dependencyGraph` supplies the picture of one resource's dependencies. The other exports answer single
// questions from a cached index.
//
// Terms: in an ordering or a colocation, the "primary" is the resource that acts or is placed first, and the
// "dependent" follows it. In `web with db` and in `db before web`, db is the primary. This is unrelated to the primary
// of a database. An "outermost" resource is one that no group, clone or bundle contains.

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

/** The most resources in a graph: as many as one picture can show. */
export const MAX_RESOURCES = 16;
const MAX_DEPENDENCIES = 60;

/** One edge of the graph: a constraint between two resources. */
export interface Dependency {
  readonly constraint: string;
  readonly kind: "order" | "colocation" | "anti-colocation";
  /** The resource that acts first, or is placed first. */
  readonly primary: string;
  readonly dependent: string;
  readonly mandatory: boolean;
  /** A short label that describes the primary, such as `promote first`. */
  readonly label: string;
  /** The dependency as a sentence, such as "The start of web waits for the start of db." */
  readonly text: string;
}

export interface DependencyGraph {
  /** The ids of outermost resources, nearest first. The first is, or contains, the resource that was asked for. */
  readonly resources: readonly string[];
  /** The dependencies between these resources or their members. */
  readonly dependencies: readonly Dependency[];
  /** False if a limit has left out resources or dependencies. */
  readonly complete: boolean;
}

/** The resources on one side of a constraint. */
interface Side {
  readonly ids: readonly string[];
  /** The action in an ordering, the role in a colocation. */
  readonly part: string | undefined;
}

/**
 * Makes each id of `dependent` depend on each id of `primary`. The pairs are not listed, because two sets of 500
 * resources have 250,000.
 */
interface Relation extends Pick<Dependency, "constraint" | "kind" | "mandatory"> {
  readonly primary: Side;
  readonly dependent: Side;
  /** True for a colocation by a node attribute, which different nodes satisfy if their values are equal. */
  readonly spansNodes?: boolean;
  /** A qualification that is appended to `Dependency.text`, such as ", if both are due". */
  readonly remark?: string | undefined;
}

/**
 * The resources that `id` depends on and those that depend on it, directly or not. Siblings are left out: if web and
 * mail both depend on db, the graph of web has db, but not mail.
 */
export function dependencyGraph(cib: Element, id: string): DependencyGraph {
  const names = new Names(cib);
  const { outermost } = names;
  const start = outermost.get(id);
  if (start === undefined) return { resources: [], dependencies: [], complete: true };

  const relations = constraintsOf(cib).flatMap((constraint) => relationsOf(constraint, names));
  const { shown, complete } = nearest(start, relations, (resource) => outermost.get(resource) ?? resource);
  const isShown = (resource: string): boolean => shown.has(outermost.get(resource) ?? resource);

  // Expand each relation into pairs. One id above the limit is enough to tell that the graph is incomplete.
  const all = relations.flatMap((relation) => {
    const [primaries = [], dependents = []] = [relation.primary, relation.dependent].map(({ ids }) =>
      ids.filter(isShown).slice(0, MAX_DEPENDENCIES + 1),
    );
    return primaries.flatMap((primary) =>
      dependents.filter((resource) => resource !== primary).map((dependent) => described(relation, primary, dependent)),
    );
  });

  // The dependencies of the resource itself come first, so that the limit cuts off the others.
  const touchesStart = (dependency: Dependency): boolean =>
    [dependency.primary, dependency.dependent].some((end) => outermost.get(end) === start);
  return {
    resources: [...shown],
    dependencies: [...all.filter(touchesStart), ...all.filter((dependency) => !touchesStart(dependency))].slice(
      0,
      MAX_DEPENDENCIES,
    ),
    complete: complete && all.length <= MAX_DEPENDENCIES,
  };
}

/**
 * Selects up to MAX_RESOURCES outermost resources around `start`. Two breadth-first searches, one towards the primaries
 * and one towards the dependents, take turns, so that neither uses up the limit.
 */
function nearest(start: string, relations: readonly Relation[], outermost: (id: string) => string) {
  const search = function* (from: "primary" | "dependent", to: "primary" | "dependent"): Generator<string> {
    const found = new Set([start]);
    for (const id of found) {
      for (const relation of relations) {
        if (!relation[from].ids.some((resource) => outermost(resource) === id)) continue;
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

/**
 * What the constraints and groups of one configuration say about its resources. Each value of a map has one list of ids
 * for each relation. A member of a group counts as ordered after, and colocated with, the previous member.
 */
interface Index {
  /** By the id of a resource: the resources that it is ordered after or colocated with. */
  readonly primaries: ReadonlyMap<string, readonly (readonly string[])[]>;
  /** The subset of `primaries` that the resource is ordered after. */
  readonly predecessors: Index["primaries"];
  /** The subset of `primaries` on whose node the resource must run. */
  readonly anchors: Index["primaries"];
  /** By the id of a resource: the resources that have a mandatory colocation with it. Groups add none. */
  readonly followers: ReadonlyMap<string, readonly (readonly string[])[]>;
  /** By the id of an outermost resource: the outermost resources that must run on one node with it. */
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
 * The primitives that `primitive` depends on, directly or not, through its group, an ordering or a colocation. Nearest
 * first. `relation` selects the kind of dependency, as described in `Index`.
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
    // To depend on a group or clone is to depend on its members.
    if (id !== primitive) for (const member of memberIds(element)) reached.add(member);

    // A member follows whatever its group or clone follows.
    for (const enclosing of [id, ...parents.map(idOf).reverse()]) {
      if (followed.has(enclosing)) break;
      followed.add(enclosing);
      for (const other of primaries.get(enclosing)?.flat() ?? []) reached.add(other);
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

/**
 * The outermost resources that a mandatory colocation puts on one node with `outermost`, as primary or as dependent.
 */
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

/** The resources that a location constraint selects: by name, by resource sets, or by `rsc-pattern`. */
function locatedBy(location: Element, names: Names): string[] {
  const { rsc, "rsc-pattern": source } = location.attributes;
  if (rsc !== undefined || source === undefined)
    return [...names.ids(rsc), ...names.sets(location).flatMap(({ ids }) => ids)];

  const read = readResourcePattern(source);
  const outermostIds = [...new Set(names.outermost.values())];
  return "fault" in read ? [] : outermostIds.filter((id) => (read.pattern.match(id) === undefined) === read.inverted);
}

function memberIds(resource: Element | undefined): string[] {
  return resource?.children.filter(isResource).map(idOf) ?? [];
}

/** Resolves the names in constraints: resources, tags, templates and references to sets. */
class Names {
  /** The id of the outermost resource, by the id of each resource. */
  readonly outermost: ReadonlyMap<string, string>;
  /** The members of each tag, and the primitives that use each template. */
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

  /** The ids of the existing resources that a name in a constraint stands for. */
  ids(name = ""): string[] {
    return (this.#lists.get(name) ?? [baseId(name)]).filter((id) => this.outermost.has(id));
  }

  /** The resource sets of a constraint, each with the ids of its resources. */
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

  // The plain form names two resources.
  if (first !== undefined) {
    const next = { ids: names.ids(order.attributes["then"]), part: order.attributes["then-action"] ?? action };
    return [relation({ ids: names.ids(first), part: action }, next)];
  }

  // The form with sets orders the members of each sequential set, and then each set before the next.
  const sets = names.sets(order).map((set) => ({ ...set, part: set.attributes["action"] }));
  return [
    ...sets.filter(isSequential).flatMap((set) => neighbours(singles(set)).map(([a, b]) => relation(a, b))),
    ...neighbours(sets).map(([a, b]) => relation(a, b, parseBoolean(a.attributes["require-all"]) ?? true)),
  ];
}

function colocations(colocation: Element, names: Names): Relation[] {
  const { rsc, score: constraintScore = "0", "node-attribute": attribute = "#uname" } = colocation.attributes;
  const relation = (primary: Side, dependent: Side, score = constraintScore): Relation[] => {
    if (Number(score) === 0) return [];
    const mandatory = /INFINITY$/i.test(score) || Math.abs(Number(score)) >= 1_000_000;
    const kind = score.startsWith("-") ? "anti-colocation" : "colocation";
    const spansNodes = attribute !== "#uname";
    const remark = spansNodes ? `, by the node attribute ${attribute}` : "";
    return [{ constraint: idOf(colocation), kind, mandatory, primary, dependent, remark, spansNodes }];
  };

  // The plain form names two resources.
  if (rsc !== undefined) {
    const { "with-rsc": other, "with-rsc-role": otherRole, "rsc-role": role } = colocation.attributes;
    return relation({ ids: names.ids(other), part: otherRole }, { ids: names.ids(rsc), part: role });
  }

  // The form with sets. First the relations within each sequential set.
  const sets = names.sets(colocation).map((set) => ({ ...set, part: set.attributes["role"] }));
  const within = sets.filter(isSequential).flatMap((set) => {
    const { score = constraintScore, ordering = "group" } = set.attributes;
    const members = singles(set);
    // With a negative score, each member avoids all earlier members, not only the previous one.
    if (score.startsWith("-"))
      return members.flatMap((member, at) => relation({ ...set, ids: set.ids.slice(0, at) }, member, score));
    return neighbours(ordering === "group" ? members : members.toReversed()).flatMap(([a, b]) => relation(a, b, score));
  });

  // Then the relations between sets. Within a set, each member depends on the previous member, but a set depends on the
  // next set. Of sequential sets, only the ends are related: the first member of a set depends on the last member of
  // the next set.
  const end = (set: (typeof sets)[number], from: number, to?: number): Side =>
    isSequential(set) ? { ...set, ids: set.ids.slice(from, to) } : set;
  return [...within, ...neighbours(sets).flatMap(([a, b]) => relation(end(b, -1), end(a, 0, 1)))];
}

/** One pair of a relation, with its label and its sentence. */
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

/** The role of a side as messages name it. Here "primary" means the promoted instance. */
function roleOf({ part = "" }: Side): string | undefined {
  if (isPromotedRole(part)) return "primary";
  return isUnpromotedRole(part) ? "replica" : undefined;
}

function isSequential({ attributes }: Pick<Element, "attributes">): boolean {
  return parseBoolean(attributes["sequential"]) ?? true;
}

/** Splits a side into one side for each of its resources. */
function singles({ ids, part }: Side): Side[] {
  return ids.map((id) => ({ ids: [id], part }));
}

/** The adjacent pairs of a list: [a, b, c] gives [a, b] and [b, c]. */
function neighbours<Item>(items: readonly Item[]): [Item, Item][] {
  return items.flatMap((item, at): [Item, Item][] => {
    const next = items[at + 1];
    return next === undefined ? [] : [[item, next]];
  });
}
