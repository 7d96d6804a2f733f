// The cluster as the next plan will find it, if every step succeeds.

import { flatMap, NONE } from "../../../kernel/objects.ts";
import type { Cluster } from "../compile/cluster.ts";
import { withRelations } from "../compile/compile.ts";
import type { Decisions } from "../explain/decisions.ts";
import type { Fact, Instance, Node, Row, Service } from "../observe/state.ts";
import { ranked } from "../place/lists.ts";
import { isInterchangeable } from "../place/rows.ts";
import type { Path } from "../steps/step.ts";

interface Outcome {
  readonly paths: readonly Path[];
  readonly nodes: readonly Node[];
  /** Their history is erased. */
  readonly fenced: ReadonlySet<Node>;
}

/** Nodes and instances keep their indexes. */
export function projectionOf({ cluster, steps }: Decisions): Cluster {
  const fenced = new Set(
    steps.nodeSteps.flatMap(({ operation, blocked, node }) => (operation === "fence" && !blocked ? node : [])),
  );
  const nodes = cluster.nodes.map((node): Node => {
    const connection = cluster.links.get(node)?.connection;
    const path = connection && steps.paths[connection.index];
    if (path?.steps.some(({ blocked }) => !blocked)) return { ...node, presence: path.node ? "online" : "offline" };
    return fenced.has(node) ? { ...node, presence: "offline" } : node;
  });

  const services = cluster.services.map((service) => serviceAfter(service, { paths: steps.paths, nodes, fenced }));
  const instances = flatMap(services, ({ rows }) => flatMap(rows, (row) => row.instances));
  instances.sort((left, right) => left.index - right.index);
  const after = (instance: Instance) => instances[instance.index] ?? instance;
  const links = [...cluster.links].map(
    ([node, { connection, host }]) =>
      [nodes[node.index] ?? node, { connection: after(connection), host: host && after(host) }] as const,
  );

  const distrusted = new Map([...cluster.distrusted].filter(([node]) => !fenced.has(node)));
  return withRelations({ ...cluster, nodes, services, instances, links: new Map(links), distrusted });
}

function serviceAfter(before: Service, outcome: Outcome): Service {
  const { paths, nodes } = outcome;
  const rows: Row[] = [];
  const service = { ...before, rows };

  // Interchangeable copies are numbered anew for each plan, in the order of their nodes.
  const positionOf = ({ instances }: Row) =>
    Math.min(...instances.map(({ index }) => paths[index]?.node?.index ?? nodes.length));

  for (const earlier of isInterchangeable(before) ? ranked(before.rows, (row) => [-positionOf(row)]) : before.rows) {
    const instances: Instance[] = [];
    const row = { index: rows.length, instances, surplus: before.rows[rows.length]?.surplus === true };
    rows.push(row);

    for (const instance of earlier.instances) {
      const facts = factsAfter(instance, outcome);
      const active = facts.filter(({ role }) => role !== "Stopped");
      const state = { facts, active, migrations: NONE, multiplyActive: active.length > 1 };
      instances.push({ ...instance, ...state, service, row, removed: service.orphan || row.surplus });
    }
  }
  return service;
}

function factsAfter({ id, index, facts }: Instance, { paths, nodes, fenced }: Outcome): Fact[] {
  const path = paths[index];
  const after = facts.filter(({ node }) => !fenced.has(node));
  for (const { node, blocked } of path?.steps ?? NONE) {
    if (blocked !== undefined) continue;

    const position = after.findIndex((fact) => fact.node === node);
    const fact = after[position] ?? { node, historyId: id, monitors: NONE, failures: NONE, failCount: 0 };
    const role = node === path?.node ? path.role : "Stopped";
    after[position < 0 ? after.length : position] = {
      ...fact,
      role,
      known: true,
      failed: undefined,
      changed: undefined,
    };
  }

  return after.map((fact) => {
    const node = nodes[fact.node.index] ?? fact.node;
    return node === fact.node ? fact : { ...fact, node };
  });
}
