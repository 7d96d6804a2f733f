// The projection: the cluster as the next plan will find it, if every step succeeds. rest.ts plans on it.

import { amended, flatMap, NONE } from "../../../kernel/objects.ts";
import type { Cluster } from "../compile/cluster.ts";
import { withRelations } from "../compile/compile.ts";
import type { Decisions } from "../explain/decisions.ts";
import { instancesIn } from "../observe/queries.ts";
import type { Fact, Instance, Node, Row, Service } from "../observe/state.ts";
import { ranked } from "../place/lists.ts";
import { isInterchangeable } from "../place/rows.ts";
import type { NodeStep, Path, RoleStep } from "../steps/step.ts";

interface Outcome {
  readonly paths: readonly Path[];
  readonly nodes: readonly Node[];
  /** The nodes that the plan fences. Their history is erased. */
  readonly fenced: ReadonlySet<Node>;
}

const runs = ({ blocked }: NodeStep | RoleStep) => blocked === undefined;

/** The cluster after the plan. Nodes and instances keep their indexes. */
export function projectionOf({ cluster, steps }: Decisions): Cluster {
  const fences = steps.nodeSteps.filter((step) => step.operation === "fence" && runs(step));
  const fenced = new Set(fences.map(({ node }) => node));
  const nodes = cluster.nodes.map((node): Node => {
    const connection = cluster.links.get(node)?.connection;
    const path = connection && steps.paths[connection.index];
    if (path?.steps.some(runs)) return amended(node, { presence: path.node ? "online" : "offline" });
    return fenced.has(node) ? amended(node, { presence: "offline" }) : node;
  });

  const services = cluster.services.map((service) => serviceAfter(service, { paths: steps.paths, nodes, fenced }));
  const instances = cluster.instances.slice();
  for (const instance of flatMap(services, instancesIn)) instances[instance.index] = instance;
  const after = (instance: Instance) => instances[instance.index] ?? instance;
  const links = [...cluster.links].map(
    ([node, { connection, host, unreachedBy }]) =>
      [nodes[node.index] ?? node, { connection: after(connection), host: host && after(host), unreachedBy }] as const,
  );

  const distrusted = new Map([...cluster.distrusted].filter(([node]) => !fenced.has(node)));
  return withRelations({ ...cluster, nodes, services, instances, links: new Map(links), distrusted });
}

function serviceAfter(before: Service, outcome: Outcome): Service {
  const { paths, nodes } = outcome;
  const rows: Row[] = [];
  const migrations = NONE;
  // Spelled out as in observe/inventory.ts: a spread would give placement a second shape to read.
  const service = { id: before.id, definition: before.definition, rows, orphan: before.orphan, pool: before.pool };

  // Interchangeable copies are renumbered for each plan, in the order of their nodes.
  const positionOf = ({ instances }: Row) =>
    instances.reduce((lowest, { index }) => Math.min(lowest, paths[index]?.node?.index ?? lowest), nodes.length);

  for (const earlier of isInterchangeable(before) ? ranked(before.rows, (row) => [-positionOf(row)]) : before.rows) {
    const members: Instance[] = [];
    const row = { index: rows.length, instances: members, surplus: before.rows[rows.length]?.surplus === true };
    rows.push(row);

    const removed = service.orphan || row.surplus;
    for (const instance of earlier.instances) {
      const { index, id, primitive, frozen } = instance;
      const facts = factsAfter(instance, outcome);
      const active = facts.filter(({ role }) => role !== "Stopped");
      const multiplyActive = active.length > 1;
      members.push({ index, id, primitive, service, row, facts, active, migrations, multiplyActive, frozen, removed });
    }
  }
  return service;
}

function factsAfter({ id, index, facts }: Instance, { paths, nodes, fenced }: Outcome): readonly Fact[] {
  const path = paths[index];
  if (path?.steps.length === 0 && facts.every(({ node }) => nodes[node.index] === node)) return facts;

  const after = facts.filter(({ node }) => !fenced.has(node));
  for (const node of new Set(path?.steps.filter(runs).map((step) => step.node))) {
    const position = after.findIndex((fact) => fact.node === node);
    const fact = after[position];
    const role = node === path?.node ? path.role : "Stopped";
    if (!fact) after.push({ node, historyId: id, role, known: true, monitors: NONE, failures: NONE, failCount: 0 });
    else after[position] = { ...fact, role, known: true, failed: undefined, changed: undefined };
  }

  return after.map((fact) => {
    const node = nodes[fact.node.index] ?? fact.node;
    return node === fact.node ? fact : { ...fact, node };
  });
}
