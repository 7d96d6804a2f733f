// The cluster of the chaos campaign: containers with default timeouts, a small disk each, and the lab's fence device.

import { spawnSync } from "node:child_process";
import { mkdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { Cluster, type ClusterNode } from "../../lab/cluster.ts";
import { runSync } from "../../lab/command.ts";
import { type Container, containers } from "../../lab/machines/container.ts";
import { RemoteNodes } from "../../lab/remote-nodes.ts";
import type { Requirement } from "../../lab/requires.ts";

export const CHAOS: readonly Requirement[] = [
  "namespaces",
  { nft: "nftables", flock: "util-linux", hostname: "hostname", perl: "perl-base" },
];

const DISK = "disk";
/** Room for a store, an event history and an availability record that have all reached their bounds. */
const DISK_MIB = 64;

/** Additional keys of the configuration files. */
type Config = Readonly<Record<string, unknown>>;

export const diskOf = (node: ClusterNode): string => join(node.directory, DISK);

/** Starts no node. Call it in private namespaces, whose end is the only cleanup. */
export async function createRig(
  directory: string,
  program: string,
  nodes: number,
  config: Config = {},
): Promise<Cluster<Container>> {
  const options = { directory, nodes, networks: true, machines: containers, defaultTimeouts: true, config };
  const cluster = await Cluster.create({ after: () => {} }, options);
  const plugin = join(directory, "machine-power.mjs");
  const source = join(import.meta.dirname, "../../lab/machine-power.ts");
  runSync([process.execPath, program, "plugin", "bundle", source, plugin]);

  for (const node of cluster.nodes) {
    mountDisk(node);
    cluster.configure(node, { plugins: [plugin], stateDirectory: join(diskOf(node), "state") });
  }
  return cluster;
}

/** Remote nodes on machines like those of the members. Starts none. */
export async function addRemoteNodes(
  cluster: Cluster,
  count: number,
  additional: Config = {},
): Promise<RemoteNodes<Container>> {
  const config = { stateDirectory: `${DISK}/state`, ...additional };
  const remotes = await RemoteNodes.create(cluster, { count, machines: containers, config });
  for (const node of remotes.nodes) mountDisk(node);
  return remotes;
}

function mountDisk(node: ClusterNode): void {
  mkdirSync(diskOf(node));
  runSync(["mount", "-t", "tmpfs", "-o", `size=${DISK_MIB}m,mode=700`, "disk", diskOf(node)]);
}

export function fillDisk(node: ClusterNode): void {
  // It ends with ENOSPC.
  spawnSync("dd", ["if=/dev/zero", `of=${diskOf(node)}/full`, "bs=1M", `count=${DISK_MIB}`]);
}

export function freeDisk(node: ClusterNode): void {
  rmSync(join(diskOf(node), "full"), { force: true });
}
