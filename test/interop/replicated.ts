// Helpers for a replicated service in a test cluster: its clone, and the location of its promoted instance.

import { spawnSync } from "node:child_process";
import type { ResourceStatus } from "../../runtime/model/status/schema.ts";
import { eventually } from "../eventually.ts";
import { type Cluster, type ClusterNode, pairs } from "../lab/cluster.ts";

type Values = Readonly<Record<string, string>>;

/** Values for one node only, because test nodes share this machine's disk. */
function setFor(node: string, values: Values): string {
  const rule = `<rule id="db-on-${node}" score="0"><expression id="db-on-${node}-e" attribute="#uname" operation="eq" value="${node}"/></rule>`;
  return `<instance_attributes id="db-i-${node}">${rule}${pairs(`db-${node}`, values)}</instance_attributes>`;
}

/** A promotable clone `db-everywhere` of `db`, with notifications and frequent monitors. `own`: per-node values. */
export function promotable(type: string, values: Values, own: Readonly<Record<string, Values>> = {}): string {
  const sets = Object.entries(own).map(([node, each]) => setFor(node, each));
  const operation = (role: string, interval: string): string =>
    `<op id="db-${role}" name="monitor" role="${role}" interval="${interval}" timeout="30s"/>`;
  const others = ["start", "promote", "demote", "stop"].map(
    (name) => `<op id="db-${name}" name="${name}" interval="0" timeout="90s"/>`,
  );

  // Each monitor of PostgreSQL starts processes.
  const intervalMs = type === "postgresql" ? 2_000 : 500;
  const monitors = [operation("Promoted", `${intervalMs}ms`), operation("Unpromoted", `${intervalMs + 1}ms`)];
  const operations = [...monitors, ...others].join("");
  const meta = pairs("db-meta", { promotable: "true", notify: "true" });
  return `<clone id="db-everywhere"><meta_attributes id="db-meta">${meta}</meta_attributes><primitive id="db" class="ocf" provider="systole" type="${type}">${sets.join("")}<instance_attributes id="db-i">${pairs("db", values)}</instance_attributes><operations>${operations}</operations></primitive></clone>`;
}

function activities(resources: readonly ResourceStatus[], id: string): ResourceStatus["activities"] {
  return resources.flatMap((one) => [
    ...(one.id.split(":")[0] === id ? one.activities : []),
    ...activities(one.members, id),
  ]);
}

/** Waits until the service is promoted on a matching node, runs on `count` nodes, and the cluster is idle. */
export async function promotedOn(
  cluster: Cluster,
  witness: ClusterNode,
  count: number,
  wanted: (node: string) => boolean = () => true,
  id = "db",
): Promise<ClusterNode> {
  const name = await cluster.until(`${id} is promoted, and runs on ${count} nodes`, () => {
    const status = cluster.status(witness);
    if (status === undefined || status.transition !== undefined) return undefined;
    const active = activities(status.resources, id).filter(
      ({ role, pending, failed }) => role !== "Stopped" && pending === undefined && !failed,
    );
    const promoted = active.find(({ role }) => role === "Promoted")?.node;
    // A replica can take over as soon as it has a promotion score.
    const ready = status.nodes.filter(({ attributes }) => Number(attributes[`master-${id}`] ?? 0) >= 100);
    return promoted !== undefined && ready.length === count && active.length === count && wanted(promoted)
      ? promoted
      : undefined;
  });
  return cluster.node(name);
}

/** Runs a client program in a node's network namespace. Returns its output, or undefined if it failed. */
export function clientOn(cluster: Cluster, node: ClusterNode, ...words: readonly string[]): string | undefined {
  const [command = "", ...enter] = cluster.networks?.enter(node.id) ?? [];
  const { status, stdout } = spawnSync(command, [...enter, ...words], { encoding: "utf8", timeout: 20_000 });
  return status === 0 ? stdout.trim() : undefined;
}

/** Polls until the result matches, because replication lags. */
export async function pollUntil(what: string, query: () => string | undefined, wanted: string): Promise<void> {
  await eventually(() => query() === wanted, `${what} is ${wanted}`, { state: query });
}
