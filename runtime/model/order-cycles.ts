// Detects cycles among start orderings and among stop orderings. The scheduler drops the actions of a cycle, which
// shows only when all are due: at the next failover. Linear in the size of the graph, and not recursive.

import { childNamed, childrenNamed, type Element } from "../kernel/cib/element.ts";
import { type Edge, orderGraph, type Vertex } from "./order-graph.ts";
import { eachInSteps, ITEMS_PER_STEP, runToCompletion, type Steps } from "./steps.ts";
import { componentsOf } from "./values/components.ts";

export interface OrderCycle {
  /** The last ordering in the cycle. */
  readonly order: Element;
  /** The actions, and the orders and groups that put them in a cycle. */
  readonly text: string;
}

const MAX_NAMED = 12;

/** Maps each vertex that has an edge to its strongly connected component, which one of its vertices represents. */
function* componentsByVertex(edges: readonly Edge[]): Steps<ReadonlyMap<Vertex, Vertex>> {
  const components = new Map<Vertex, Vertex>();
  for (const members of componentsOf(
    new Set(edges.map(({ from }) => from)),
    (vertex, edge) => vertex.edges[edge]?.to,
  )) {
    for (const member of members) {
      components.set(member, members[0] ?? member);
      if (components.size % ITEMS_PER_STEP === 0) yield;
    }
  }
  return components;
}

/** The shortest cycle that ends with this edge. */
function cycleThrough(last: Edge, components: ReadonlyMap<Vertex, Vertex>): Edge[] {
  const reachedBy = new Map([[last.to, last]]);
  for (const vertex of reachedBy.keys()) {
    for (const edge of vertex.edges)
      if (!reachedBy.has(edge.to) && components.get(edge.to) === components.get(vertex)) reachedBy.set(edge.to, edge);
  }
  const cycle = [last];
  for (let edge = reachedBy.get(last.from); edge !== undefined && edge !== last; edge = reachedBy.get(edge.from))
    cycle.push(edge);
  return cycle.reverse();
}

function shortened(names: readonly string[]): readonly string[] {
  return names.length <= MAX_NAMED ? names : [...names.slice(0, MAX_NAMED - 1), `${names.length - MAX_NAMED + 1} more`];
}

function cycleText(cycle: readonly Edge[], verb: string): string {
  const names = cycle.flatMap(({ from }) => from.name ?? []);
  const sources = [...new Set(cycle.map(({ source }) => source))].flatMap(({ name, attributes: { id = "" } }) =>
    name === "rsc_order" ? id : name === "group" ? `group ${id}` : [],
  );
  const chain = [...shortened(names), names[0]].join(" -> ");
  return `${chain} (${shortened(sources).join(", ")}). Each waits for the one before it, so none of them can ${verb} when all have to, as in a failover.`;
}

/** The edges of orderings that lie on a cycle. */
function* cyclicEdges(
  configuration: Element,
): Steps<{ readonly edges: readonly Edge[]; readonly components: ReadonlyMap<Vertex, Vertex> }> {
  const all = yield* orderGraph(configuration, childrenNamed(childNamed(configuration, "constraints"), "rsc_order"));
  const components = yield* componentsByVertex(all);
  const edges: Edge[] = [];
  yield* eachInSteps(all, (edge) => {
    if (edge.source.name === "rsc_order" && components.get(edge.from) === components.get(edge.to)) edges.push(edge);
  });
  return { edges, components };
}

/**
 * One cycle for each strongly connected component. `isMeant` selects the orderings that a reported cycle may end with.
 */
export function* orderCycles(
  configuration: Element,
  isMeant: (order: Element) => boolean = () => true,
): Steps<readonly OrderCycle[]> {
  const { edges, components } = yield* cyclicEdges(configuration);
  const lastEdges = new Map<Vertex | undefined, Edge>();
  yield* eachInSteps(edges, (edge) => {
    if (isMeant(edge.source)) lastEdges.set(components.get(edge.from), edge);
  });
  // A symmetrical ordering closes both a cycle of starts and a cycle of stops. Report it once, as the cycle of starts.
  const closing = new Map<Element, Edge>();
  for (const edge of lastEdges.values())
    if (!closing.has(edge.source) || !edge.from.isStop) closing.set(edge.source, edge);
  return [...closing].map(([order, edge]) => ({
    order,
    text: cycleText(cycleThrough(edge, components), edge.from.isStop ? "stop" : "start"),
  }));
}

/**
 * The first cycle that a change introduces: a cycle in the CIB `after` through an ordering that was on no cycle
 * `before`. Existing cycles are ignored, so that they do not prevent other changes.
 */
export function newCycle(before: Element, after: Element): OrderCycle | undefined {
  const [old = before, next = after] = [before, after].map((cib) => childNamed(cib, "configuration"));
  const cyclic = new Set(runToCompletion(cyclicEdges(old)).edges.map(({ source }) => source.attributes["id"]));
  return runToCompletion(orderCycles(next, ({ attributes }) => !cyclic.has(attributes["id"])))[0];
}

export function cycleWarning({ text }: OrderCycle): string {
  return `Orders form a cycle: ${text} Remove one of these orders.`;
}

/** The warnings by <configuration>. Cached, because every status needs them. */
const known = new WeakMap<Element, readonly string[]>();

export function* cycleWarnings(configuration: Element): Steps<readonly string[]> {
  const warnings = known.get(configuration) ?? (yield* orderCycles(configuration)).map(cycleWarning);
  known.set(configuration, warnings);
  return warnings;
}
