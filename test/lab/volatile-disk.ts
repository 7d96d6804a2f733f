// A disk that loses at a power cut what was not synced to it. The lab's other disks are in memory, and keep everything.

import { join } from "node:path";
import type { Cluster, ClusterNode } from "./cluster.ts";
import type { Requirement } from "./requires.ts";

export const VOLATILE_DISKS: readonly Requirement[] = [
  "loop devices",
  { "mkfs.ext4": "e2fsprogs", xfs_io: "xfsprogs", nft: "nftables" },
];

/** The image is sparse. */
const SIZE = "2G";

/** Moves a directory of an overlay machine to a disk of its own, which ends with the machine. */
export async function addDisk(cluster: Cluster, node: ClusterNode, directory: string): Promise<void> {
  await cluster.sh(
    node,
    `truncate --size ${SIZE} ${imageOf(node)}; mkfs.ext4 -q -J size=4 ${imageOf(node)}
    cd ${directory}; ${mountScript(node, directory)}
    rmdir ${directory}/lost+found; cp -a . ${directory}; sync -f ${directory}`,
  );
}

/**
 * Cuts the power of these machines, each of which has an ext4 disk at this directory. Their processes stop first, so
 * that none sees its disk fail.
 */
export async function cutPower(cluster: Cluster, nodes: readonly ClusterNode[], directory: string): Promise<void> {
  const onEach = (act: (node: ClusterNode) => Promise<unknown>) => Promise.all(nodes.map(act));
  await onEach((node) => cluster.freeze(node));
  await onEach((node) => cluster.sh(node, `xfs_io -x -c shutdown ${directory}; umount --lazy ${directory}`));
  await onEach((node) => cluster.powerOff(node));
}

/** Boots a machine that has got its disk from `addDisk`. */
export async function restorePower(cluster: Cluster, node: ClusterNode, directory: string): Promise<void> {
  cluster.networks?.reset(node.id);
  await cluster.sh(
    node,
    `while losetup -j ${imageOf(node)} | grep -q .; do sleep 0.1; done; ${mountScript(node, directory)}`,
  );
  cluster.start(node);
}

function imageOf(node: ClusterNode): string {
  return join(node.directory, "disk.img");
}

function mountScript(node: ClusterNode, directory: string): string {
  return `mount -o loop,noinit_itable ${imageOf(node)} ${directory}`;
}
