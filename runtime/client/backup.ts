// Backs up the configuration with its history, and restores it to a stopped node.

import { resolve } from "node:path";
import { versionOf } from "../kernel/cib/version.ts";
import type { CibVersion } from "../kernel/messages.ts";
import { given } from "../kernel/objects.ts";
import { loadConfig } from "../node/config/config.ts";
import { listOf } from "../node/config/node-file.ts";
import { type Backup, readBackup, restoreBackup, writeBackup } from "../node/store/backup.ts";
import { refused } from "../os/errors.ts";
import type { Connection } from "./connection.ts";

/** The response holds a whole CIB and its history. */
const BACKUP_TIMEOUT_MS = 60_000;

export interface BackupSummary {
  readonly cluster: string;
  /** The node that the backup was taken from. */
  readonly node: string;
  readonly takenEpochMs: number;
  readonly version: CibVersion;
  /** The number of history entries. */
  readonly changes: number;
}

/** If `primary` is false, the node had no quorum and newer changes may exist elsewhere. */
export async function backup(
  connection: Connection,
  file: string,
  { overwrite = false }: { readonly overwrite?: boolean } = {},
): Promise<BackupSummary & { readonly primary: boolean }> {
  const { cluster, primary, snapshot } = await connection.call("backup", {}, { timeoutMs: BACKUP_TIMEOUT_MS });
  const { node, version: release } = connection.hello;
  if (!snapshot.position.intact)
    throw refused("nothing-stored", `${node} has stored no configuration yet, so there is nothing to back up.`);
  const taken = { cluster, node, release, takenEpochMs: Date.now(), snapshot };
  await writeBackup(resolve(file), taken, overwrite);
  return { primary, ...summarize(taken) };
}

export interface RestoreOptions {
  /** Move existing state aside instead of refusing. */
  readonly overwrite?: boolean;
  /** Accept a backup of a cluster with another name. */
  readonly otherCluster?: boolean;
}

/** Creates the store of the node that `configFile` describes (`restoredNode`). `aside` is where its previous state went. */
export async function restore(
  file: string,
  configFile: string,
  { overwrite = false, otherCluster = false }: RestoreOptions = {},
): Promise<BackupSummary & { readonly restoredNode: string; readonly aside?: string }> {
  const config = loadConfig(configFile);
  const taken = await readBackup(file);
  if (taken.cluster !== config.cluster && !otherCluster) {
    const text = `${file} is of cluster ${taken.cluster} and this node is of ${config.cluster}, so nothing was restored. To restore it anyway, add --other-cluster.`;
    throw refused("other-cluster", text);
  }
  const { aside } = await restoreBackup(config.stateDirectory, taken, overwrite, listOf(config.nodes));
  return { restoredNode: config.self.name, ...summarize(taken), ...given({ aside }) };
}

function summarize({ cluster, node, takenEpochMs, snapshot }: Backup): BackupSummary {
  return { cluster, node, takenEpochMs, version: versionOf(snapshot.cib), changes: snapshot.history.length };
}
