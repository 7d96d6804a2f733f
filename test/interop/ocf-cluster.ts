// Helpers that configure Debian's OCF agents in a test cluster and find where they run.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { given } from "../../runtime/kernel/objects.ts";
import { Cluster, type ClusterNode, configuration, pairs, processesOf } from "../lab/cluster.ts";
import { LINKS } from "../lab/network.ts";
import { requires } from "../lab/requires.ts";

const AGENTS = "/usr/lib/ocf/resource.d";
/** Each monitor of a shell agent starts dozens of processes. */
const MONITOR_INTERVAL_MS = 4_000;

/** The reason why these agents cannot run here, or false. */
export function agentsMissing(...agents: readonly string[]): string | false {
  const packageOf = (agent: string) =>
    agent.startsWith("pacemaker/") ? "pacemaker-resource-agents" : "resource-agents";
  return requires("namespaces", ...agents.map((agent) => ({ [join(AGENTS, agent)]: packageOf(agent) })));
}

export type Values = Readonly<Record<string, string>>;

/** Selects parameters per node by a rule. All nodes share one machine, so each needs its own files. */
export function perNode(cluster: Cluster, id: string, values: (node: string) => Values): string {
  return cluster.nodes
    .map(({ name }) => {
      const own = `${id}-${name}`;
      const rule = `<rule id="${own}-rule" score="0"><expression id="${own}-is" attribute="#uname" operation="eq" value="${name}"/></rule>`;
      return `<instance_attributes id="${own}">${rule}${pairs(own, values(name))}</instance_attributes>`;
    })
    .join("");
}

/** A primitive of `provider:type`. */
export function primitive(id: string, agent: string, values: Values | string, operations = ""): string {
  const [provider, type] = agent.split(":");
  const own =
    typeof values === "string"
      ? values
      : `<instance_attributes id="${id}-i">${pairs(`${id}-i`, values)}</instance_attributes>`;
  const monitor = operations || `<op id="${id}-m" name="monitor" interval="${MONITOR_INTERVAL_MS}ms" timeout="20s"/>`;
  return `<primitive id="${id}" class="ocf" provider="${provider}" type="${type}">${own}<operations>${monitor}</operations></primitive>`;
}

/** A promotable clone, monitored in both roles. `others`: further operations. */
export function promotable(id: string, agent: string, values: Values | string, meta: Values = {}, others = ""): string {
  const monitors = ["Promoted", "Unpromoted"]
    .map(
      (role, at) =>
        `<op id="${id}-${role}" name="monitor" interval="${MONITOR_INTERVAL_MS + at}ms" timeout="20s" role="${role}"/>`,
    )
    .join("");
  const own = pairs(`${id}-meta`, { promotable: "true", ...meta });
  return `<clone id="${id}-clone"><meta_attributes id="${id}-meta">${own}</meta_attributes>${primitive(id, agent, values, monitors + others)}</clone>`;
}

/** Configuration of a test cluster other than its resources. */
export interface OcfClusterOptions {
  readonly nodes?: number;
  readonly constraints?: string;
  /** Permanent attributes of each node. */
  readonly attributes?: (node: ClusterNode) => Values;
}

/**
 * Starts nodes with these resources and waits for one view. The resources' prerequisites are created before any node
 * starts.
 */
export async function begin(
  t: TestContext,
  resources: (cluster: Cluster) => string,
  besides: OcfClusterOptions = {},
): Promise<Cluster> {
  const { nodes, ...wanted } = besides;
  // Databases load the machine heavily. A node that is a second late must not be fenced.
  const cluster = await Cluster.create(t, {
    networks: true,
    config: { detectionTimeoutMs: 3000 },
    ...given({ nodes }),
  });
  nameNodes(t, cluster);
  const elements = resources(cluster);
  for (const node of cluster.nodes) cluster.start(node);
  await cluster.together(...cluster.nodes);
  await cluster.give(first(cluster), configuration(cluster, { resources: elements, ...wanted }));
  return cluster;
}

/** A directory whose files override /etc for the node. It is removed when the test ends. */
export function etcOf(cluster: Cluster, { id }: ClusterNode): string {
  return join("/etc/netns", cluster.networks?.enter(id).at(-1) ?? "");
}

/**
 * The /proc directory of the node's process. `mounts` and `root` show the node's private mounts and its view of the
 * files.
 */
export async function procDirectory(cluster: Cluster, node: string): Promise<string> {
  const [pid] = await processesOf(cluster, cluster.node(node), cluster.node(node).configPath);
  return `/proc/${pid}`;
}

/** Gives each namespace a hosts file, because databases address their primary by node name. */
function nameNodes(t: TestContext, cluster: Cluster): void {
  const hosts = cluster.nodes.map(({ id, name }) => `${LINKS[0]}${id} ${name}\n`).join("");
  for (const node of cluster.nodes) {
    const directory = etcOf(cluster, node);
    mkdirSync(directory, { recursive: true });
    t.after(() => rmSync(directory, { recursive: true, force: true }));
    writeFileSync(join(directory, "hosts"), `127.0.0.1 localhost\n${hosts}`);
  }
}

export function first(cluster: Cluster, without?: string): ClusterNode {
  const found = cluster.nodes.find(({ name }) => name !== without);
  assert.ok(found);
  return found;
}

/** Runs a program in a node's network namespace and returns its output. */
export function inside(cluster: Cluster, node: string, ...words: readonly string[]): string {
  const [program = "", ...rest] = [...(cluster.networks?.enter(cluster.node(node).id) ?? []), ...words];
  return spawnSync(program, rest, { encoding: "utf8", timeout: 10_000 }).stdout;
}

/** The location of a primitive's promoted instance according to `node`, once the cluster is idle. */
export async function promoted(
  cluster: Cluster,
  node: ClusterNode,
  id: string,
  wanted: (on: string) => boolean = () => true,
): Promise<string> {
  return await cluster.until(`${id} is promoted, says ${node.name}`, () => {
    const status = cluster.status(node);
    const found = status?.resources.flatMap(({ members }) => members).find((member) => member.id === id);
    const on = found?.activities.find(({ role, pending }) => role === "Promoted" && pending === undefined)?.node;
    return on !== undefined && wanted(on) && status?.transition === undefined ? on : undefined;
  });
}
