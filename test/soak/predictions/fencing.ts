// Sets up a kind of fencing: what the machines need for it, and its devices.

import { cpSync } from "node:fs";
import { join } from "node:path";
import { type Cluster, type ClusterNode, pairs } from "../../lab/cluster.ts";
import { makeSharedDisk } from "../../lab/shared-disk.ts";
import { FakeWatchdog, waitForWatchdogs } from "../../process/watchdog-fake.ts";
import type { Scope } from "../../scope.ts";
import type { Fencing } from "./layout.ts";

/** Each machine has its own link to the disk, as below /dev/disk. */
export const DISK_PATH = "/srv/disk";

const STORAGE_AGENT = join(import.meta.dirname, "../../process/fence_keys");
const WITH_WATCHDOGS: readonly Fencing[] = ["watchdog", "levels", "disk"];

function device(id: string, type: string, parameters: Readonly<Record<string, string>> = {}): string {
  const attributes = `<instance_attributes id="${id}-i">${pairs(id, parameters)}</instance_attributes>`;
  return `<primitive id="${id}" class="stonith" type="${type}">${attributes}</primitive>`;
}

/** Besides the lab's power switch. */
export const DEVICES: Readonly<Record<Fencing, string>> = {
  power: "",
  watchdog: device("watchdog", "systole:watchdog"),
  levels: device("watchdog", "systole:watchdog"),
  disk: device("watchdog", "systole:watchdog", { disk: DISK_PATH }),
  storage: device("storage", "fence_keys"),
  disabled: "",
};

export const hasPowerSwitch = (fencing: Fencing): boolean => fencing === "power" || fencing === "levels";

/** Resolves with the keys for the file of each node. */
export async function equipMachines(
  scope: Scope,
  cluster: Cluster,
  fencing: Fencing,
): Promise<(node: ClusterNode) => object> {
  if (fencing === "storage") {
    cpSync(STORAGE_AGENT, join(cluster.directory, "sbin/fence_keys"));
    return () => ({ fenceFolders: ["../sbin"] });
  }

  if (fencing === "disk") {
    const disk = makeSharedDisk(scope);
    for (const node of cluster.nodes) await cluster.sh(node, `ln -s ${disk} ${DISK_PATH}`);
  }

  const nodes = WITH_WATCHDOGS.includes(fencing) ? cluster.nodes : [];
  const watchdogs = new Map(nodes.map((node) => [node, new FakeWatchdog(cluster, node)]));
  for (const watchdog of watchdogs.values()) scope.after(() => watchdog.close());
  return (node) => watchdogs.get(node)?.config ?? {};
}

/** Call it when the devices are configured. */
export async function completeFencing(cluster: Cluster, witness: ClusterNode, fencing: Fencing): Promise<void> {
  for (const { name } of fencing === "levels" ? cluster.nodes : [])
    await cluster.sh(witness, `systole fence level add ${name} 1 power; systole fence level add ${name} 2 watchdog`);
  if (WITH_WATCHDOGS.includes(fencing)) await waitForWatchdogs(cluster);
}
