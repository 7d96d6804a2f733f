// Builds a graph of a configuration's start and stop orderings, for cycle detection.
//
// It has only the edges that the scheduler is sure to create and keep when all resources start, or all stop
// (scheduler/order/). It omits optional and serializing orderings, which give way in a cycle, orderings between a start
// and a stop, sets with require-all=false, and orderings on a member of a bundle or of a unique clone.

import { childNamed, childrenNamed, type Element } from "../kernel/cib/element.ts";
import { append } from "../kernel/objects.ts";
import { makeResolver } from "./cib/attribute-sets.ts";
import type { Configuration } from "./cib/configuration.ts";
import { idOf } from "./cib/elements.ts";
import { clonePoolOf, isPromotable } from "./cib/pools.ts";
import { isOrderedGroup } from "./cib/resource-settings.ts";
import { isClone, isResource, primitiveIds, readResource } from "./cib/resources.ts";
import { eachInSteps, type Steps } from "./steps.ts";
import { parseScore } from "./values/score.ts";
import { isTrue, parseBoolean } from "./values/text.ts";

/** One action of one resource, such as the start of db. An edge leads to an action that waits for it. */
export interface Vertex {
  /**
   * Such as `db` or `promote of db`. Undefined for the end of a group, and for the junction between the sides of an
   * ordering.
   */
  readonly name: string | undefined;
  readonly isStop: boolean;
  readonly edges: Edge[];
}

export interface Edge {
  readonly from: Vertex;
  readonly to: Vertex;
  /** The ordering or group that creates it. */
  readonly source: Element;
}

/**
 * The vertices at which an action of a resource begins and ends. For a group, the actions of its members lie between
 * the two. For any other resource, they are the same vertex.
 */
interface Span {
  readonly begin: Vertex;
  readonly end: Vertex;
  readonly isPrimitive: boolean;
  /** The same action of the enclosing group. */
  readonly outer?: Span;
}

/** The resources on one side of an ordering, and their action. */
interface Side {
  readonly ids: readonly string[];
  readonly action: string;
}

const INVERSE: ReadonlyMap<string, string> = new Map([
  ["start", "stop"],
  ["stop", "start"],
  ["promote", "demote"],
  ["demote", "promote"],
]);

const isStop = (action: string): boolean => action === "stop" || action === "demote";
const inverted = ({ ids, action }: Side): Side => ({ ids, action: INVERSE.get(action) ?? "" });

function isMandatory({ kind, score }: Element["attributes"]): boolean {
  if (kind === undefined) return score === undefined || parseScore(score) !== 0;
  return kind !== "Optional" && kind !== "Serialize";
}

class Builder {
  /** In the order of the constraints that brought them. */
  readonly edges: Edge[] = [];
  readonly #configuration: Configuration;
  /** The top-level resource, by its own id or by the id of a member of its group. */
  readonly #topResources = new Map<string, Element>();
  /** The clone, by the id of a primitive inside it. */
  readonly #clones = new Map<string, Element>();
  /** The members of tags, and the users of templates. */
  readonly #lists = new Map<string, string[]>();
  /** By action and id. */
  readonly #spans = new Map<string, Span>();
  /** The top-level resources whose vertices exist. */
  readonly #added = new Set<Element>();

  constructor(configuration: Element) {
    const input = { nowEpochSeconds: 0, zoneMinutes: 0, resolve: makeResolver(configuration) };
    this.#configuration = { element: configuration, input };
    for (const top of childNamed(configuration, "resources")?.children.filter(isResource) ?? []) {
      if (isClone(top)) for (const id of primitiveIds(top)) this.#clones.set(id, top);
      for (const resource of [top, ...(top.name === "group" ? childrenNamed(top, "primitive") : [])]) {
        this.#topResources.set(idOf(resource), top);
        const { template } = resource.attributes;
        if (template !== undefined) append(this.#lists, template, idOf(resource));
      }
    }
    for (const tag of childrenNamed(childNamed(configuration, "tags"), "tag"))
      this.#lists.set(idOf(tag), childrenNamed(tag, "obj_ref").map(idOf));
  }

  addOrder(order: Element): void {
    const { first = "", then: next = "", symmetrical } = order.attributes;
    const isSymmetrical = parseBoolean(symmetrical) ?? true;
    const isBinding = isMandatory(order.attributes);
    const sets = childrenNamed(order, "resource_set").flatMap((set) => this.#configuration.input.resolve(set) ?? []);

    // The plain form names two resources.
    if (sets.length === 0 && isBinding) {
      const { "first-action": action = "start" } = order.attributes;
      // With a tag or template, both sides are read as sets, each with its own default.
      const hasList = this.#lists.has(first) || this.#lists.has(next);
      const nextAction = order.attributes["then-action"] ?? (hasList ? "start" : action);
      const one = this.#side([first], action);
      const other = this.#side([next], nextAction);
      this.#join(order, one, other);
      if (isSymmetrical) this.#join(order, inverted(other), inverted(one));
    }

    // The form with sets orders each set before the next.
    let previous: { readonly side: Side; readonly needsAll: boolean } | undefined;
    for (const set of sets) {
      const side = this.#side(childrenNamed(set, "resource_ref").map(idOf), set.attributes["action"] ?? "start");
      const needsAll = parseBoolean(set.attributes["require-all"]) ?? true;
      this.#addSequence(order, set, side);
      if (previous !== undefined && isBinding) {
        // require-all=false lets a start proceed after any one member of the earlier set, so no single edge is certain.
        // It does not relax stops.
        if (previous.needsAll || isStop(previous.side.action)) this.#join(order, previous.side, side);
        if (isSymmetrical && (needsAll || !isStop(side.action)))
          this.#join(order, inverted(side), inverted(previous.side));
      }
      previous = { side, needsAll };
    }
  }

  /** Orders the members of a sequential set one after the other. */
  #addSequence(order: Element, { attributes }: Element, { ids, action }: Side): void {
    if (!isMandatory({ ...order.attributes, ...attributes }) || !isTrue(attributes["sequential"] ?? "true")) return;
    const isSymmetrical = isTrue(attributes["symmetrical"] ?? order.attributes["symmetrical"] ?? "true");
    for (let at = 1; at < ids.length; at += 1) {
      const one = { ids: ids.slice(at - 1, at), action };
      const other = { ids: ids.slice(at, at + 1), action };
      this.#join(order, one, other);
      if (isSymmetrical) this.#join(order, inverted(other), inverted(one));
    }
  }

  #side(names: readonly string[], action: string): Side {
    return { ids: names.flatMap((name) => this.#lists.get(name) ?? name), action };
  }

  /** Orders all of one side before all of the other. The junction keeps the number of edges linear. */
  #join(order: Element, first: Side, next: Side): void {
    if (isStop(first.action) !== isStop(next.action)) return;
    const before = new Set(this.#spansOf(first));
    // Ordering a group before its own member, or a primitive before itself, has no effect.
    const isRedundant = (span: Span) =>
      (span.isPrimitive && before.has(span)) || (span.outer !== undefined && before.has(span.outer));
    const after = this.#spansOf(next).filter((span) => !isRedundant(span));
    const junction: Vertex = { name: undefined, isStop: isStop(first.action), edges: [] };
    for (const { end } of before) this.#link(end, junction, order);
    for (const { begin } of after) this.#link(junction, begin, order);
  }

  #spansOf({ ids, action }: Side): Span[] {
    return ids.flatMap((name) => {
      // The scheduler takes a primitive in an anonymous clone for the whole clone, as soon as it has been probed.
      const clone = this.#clones.get(name);
      const id =
        clone !== undefined && !clonePoolOf(readResource(this.#configuration, clone)).unique ? idOf(clone) : name;
      const top = this.#topResources.get(id);
      if (top !== undefined && !this.#added.has(top)) this.#addResource(top);
      return this.#spans.get(`${action} ${id}`) ?? [];
    });
  }

  #addResource(top: Element): void {
    this.#added.add(top);
    const resource = top.name === "primitive" ? undefined : readResource(this.#configuration, top);
    if (resource?.config.name === "group") {
      const isOrdered = isOrderedGroup(resource.meta);
      const members = childrenNamed(top, "primitive");
      this.#addGroup(top, members, "start", isOrdered);
      this.#addGroup(top, members.toReversed(), "stop", isOrdered);
      return;
    }
    const start = this.#addSpan(top, "start");
    const stop = this.#addSpan(top, "stop");
    if (resource === undefined || !isPromotable(resource)) return;
    this.#link(start.end, this.#addSpan(top, "promote").begin, top);
    this.#link(this.#addSpan(top, "demote").end, stop.begin, top);
  }

  #addGroup(group: Element, members: readonly Element[], action: string, isOrdered: boolean): void {
    const outer = this.#addSpan(group, action);
    let previous = outer.begin;
    for (const member of members) {
      const { begin, end } = this.#addSpan(member, action, outer);
      this.#link(previous, begin, group);
      this.#link(end, outer.end, group);
      if (isOrdered) previous = end;
    }
  }

  #addSpan(resource: Element, action: string, outer?: Span): Span {
    const id = idOf(resource);
    const name = action === "start" || action === "stop" ? id : `${action} of ${id}`;
    const begin: Vertex = { name, isStop: isStop(action), edges: [] };
    const span = {
      begin,
      isPrimitive: resource.name === "primitive",
      end: resource.name === "group" ? { ...begin, name: undefined, edges: [] } : begin,
      ...(outer && { outer }),
    };
    this.#spans.set(`${action} ${id}`, span);
    return span;
  }

  #link(from: Vertex, to: Vertex, source: Element): void {
    const edge = { from, to, source };
    from.edges.push(edge);
    this.edges.push(edge);
  }
}

/** The edges of these orderings, and those inside the resources that they name. */
export function* orderGraph(configuration: Element, orders: readonly Element[]): Steps<readonly Edge[]> {
  if (orders.length === 0) return [];
  const builder = new Builder(configuration);
  yield* eachInSteps(orders, (order) => builder.addOrder(order));
  return builder.edges;
}
