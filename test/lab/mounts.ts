// Mounts that give overlay machines what their private directories do not: shared storage, and other programs.

import { constants, mkdirSync, statSync } from "node:fs";
import { dirname, join } from "node:path";
import type { Cluster } from "./cluster.ts";

/** Mounts one empty directory at this path on every machine, as a network file system would. */
export async function shareDirectory(cluster: Cluster, path: string, owner: string): Promise<void> {
  const source = join(cluster.directory, "shared", path);
  mkdirSync(source, { recursive: true });
  for (const node of cluster.nodes)
    await cluster.sh(node, `mkdir -p ${path}; mount --bind ${source} ${path}; chown ${owner}: ${path}`);
}

/**
 * A script for one machine, after which its changes below this directory stay private. What is mounted below it stays
 * mounted.
 */
export function overlayScript(path: string): string {
  return `(cd ${path}
layers=$(mktemp -d -p /mnt); mount -t tmpfs layers "$layers"; mkdir "$layers/upper" "$layers/work"
below=$(findmnt -rno TARGET | sed -n 's|^${path}/||p')
mount -t overlay -o "lowerdir=${path},upperdir=$layers/upper,workdir=$layers/work" overlay ${path}
for name in $below; do mount --no-canonicalize --bind "$name" "${path}/$name"; done)`;
}

/**
 * A script for one machine, after which all users can reach this directory. A build has its prefix compiled in, which
 * may lie in root's home.
 */
export function openingScript(path: string): string {
  const parent = dirname(path);
  if (parent === path) return "";

  const isOpen = (statSync(path).mode & constants.S_IXOTH) !== 0;
  return `${openingScript(parent)}${isOpen ? "" : `${overlayScript(path)}\nchmod o+rx ${path}\n`}`;
}
