// The strongly connected components of a graph, by Tarjan's algorithm without recursion.

interface Visit<Vertex> {
  readonly vertex: Vertex;
  state: "new" | "open" | "done";
  /** Its position on the stack of open visits. */
  position: number;
  /** The lowest position that it reaches. */
  lowest: number;
  nextEdge: number;
  caller: Visit<Vertex> | undefined;
}

/**
 * The components, each after those that it reaches. `endOf` gives the vertex at the end of a vertex's edge with that
 * number, or undefined after the last edge. Edges that leave `vertices` are ignored.
 */
export function* componentsOf<Vertex>(
  vertices: Iterable<Vertex>,
  endOf: (vertex: Vertex, edge: number) => Vertex | undefined,
): Generator<Vertex[]> {
  const visits = new Map<Vertex, Visit<Vertex>>();
  for (const vertex of vertices)
    visits.set(vertex, { vertex, state: "new", position: 0, lowest: 0, nextEdge: 0, caller: undefined });

  const open: Visit<Vertex>[] = [];
  const enter = (visit: Visit<Vertex>, caller?: Visit<Vertex>): Visit<Vertex> => {
    visit.state = "open";
    visit.caller = caller;
    visit.position = open.length;
    visit.lowest = open.length;
    open.push(visit);
    return visit;
  };

  for (const root of visits.values()) {
    for (let visit = root.state === "new" ? enter(root) : undefined; visit !== undefined; ) {
      const end = endOf(visit.vertex, visit.nextEdge++);
      if (end === undefined) {
        if (visit.lowest === visit.position) yield open.splice(visit.position).map(close);
        else if (visit.caller !== undefined) visit.caller.lowest = Math.min(visit.caller.lowest, visit.lowest);
        visit = visit.caller;
        continue;
      }

      const next = visits.get(end);
      if (next?.state === "open") visit.lowest = Math.min(visit.lowest, next.position);
      if (next?.state === "new") visit = enter(next, visit);
    }
  }
}

function close<Vertex>(visit: Visit<Vertex>): Vertex {
  visit.state = "done";
  return visit.vertex;
}
