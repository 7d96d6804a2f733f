// Backs up the configuration with its history, and restores it to a stopped node.

import { existsSync } from "node:fs";
import { resolve } from "node:path";
import type { Element } from "../kernel/cib/element.ts";
import { versionOf } from "../kernel/cib/version.ts";
import type { CibVersion } from "../kernel/messages.ts";
import { given } from "../kernel/objects.ts";
import { secretRecords, secretUsers } from "../model/records/cluster-secrets.ts";
import { readPluginLock } from "../model/records/plugin-lock.ts";
import { loadConfig } from "../node/config/config.ts";
import { listOf } from "../node/config/node-file.ts";
import { SecretFiles } from "../node/secrets/files.ts";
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

export interface BackupResult extends BackupSummary {
  /** If false, the node had no quorum, and newer changes may exist elsewhere. */
  readonly primary: boolean;
  /** A backup has the names of the cluster's secrets, but never their values. */
  readonly omittedSecrets: readonly string[];
  /** It has the digests of added plugins, but not their code. */
  readonly omittedPlugins: readonly string[];
}

export async function backup(
  connection: Connection,
  file: string,
  { overwrite = false }: { readonly overwrite?: boolean } = {},
): Promise<BackupResult> {
  const { cluster, primary, snapshot } = await connection.call("backup", {}, { timeoutMs: BACKUP_TIMEOUT_MS });
  const { node, version: release } = connection.hello;
  if (!snapshot.position.intact)
    throw refused("nothing-stored", `${node} has stored no configuration yet, so there is nothing to back up.`);
  const taken = { cluster, node, release, takenEpochMs: Date.now(), snapshot };
  await writeBackup(resolve(file), taken, overwrite);

  const omittedSecrets = [...secretRecords(snapshot.cib).keys()].sort();
  const omittedPlugins = readPluginLock(snapshot.cib).plugins.map(({ name }) => name);
  return { primary, ...summarize(taken), omittedSecrets, omittedPlugins };
}

export interface RestoreOptions {
  /** Move existing state aside instead of refusing. */
  readonly overwrite?: boolean;
  /** Accept a backup of a cluster with another name. */
  readonly otherCluster?: boolean;
}

export interface RestoreSummary extends BackupSummary {
  readonly restoredNode: string;
  /** Where its previous state went. */
  readonly aside?: string;
  /** The cluster's secrets whose values this node lacks. */
  readonly missingSecrets: readonly string[];
  /** The added plugins whose code this node lacks. */
  readonly missingPlugins: readonly string[];
}

/** Creates the store of the node that `configFile` describes. */
export async function restore(
  file: string,
  configFile: string,
  { overwrite = false, otherCluster = false }: RestoreOptions = {},
): Promise<RestoreSummary> {
  const config = loadConfig(configFile);
  const taken = await readBackup(file);
  if (taken.cluster !== config.cluster && !otherCluster) {
    const text = `${file} is from cluster ${taken.cluster}, but this node belongs to ${config.cluster}, so nothing was restored. To restore it anyway, add --other-cluster.`;
    throw refused("other-cluster", text);
  }
  const { aside, cib } = await restoreBackup(config.stateDirectory, taken, overwrite, listOf(config.nodes));
  const missingSecrets = await findMissingSecrets(config.stateDirectory, cib);
  const missingPlugins = await findMissingPlugins(config.stateDirectory, cib);
  return { restoredNode: config.self.name, ...summarize(taken), ...given({ aside }), missingSecrets, missingPlugins };
}

async function findMissingPlugins(stateDirectory: string, cib: Element): Promise<string[]> {
  const { bundleDirectory, openBundleStore } = await import("../plugin-host/bundling.ts");
  const store = openBundleStore(bundleDirectory(stateDirectory));
  const missing = readPluginLock(cib).plugins.filter(({ current }) => !existsSync(store.pathOf(current.sha512)));
  return missing.map(({ name }) => name);
}

async function findMissingSecrets(stateDirectory: string, cib: Element): Promise<string[]> {
  // A file that cannot be read is reported as missing.
  const files = new SecretFiles({ stateDirectory, warn: () => undefined });
  await files.load();

  const records = secretRecords(cib);
  return [...secretUsers(cib).keys()].filter((name) => !files.isDurable(records.get(name)?.revision ?? ""));
}

function summarize({ cluster, node, takenEpochMs, snapshot }: Backup): BackupSummary {
  return { cluster, node, takenEpochMs, version: versionOf(snapshot.cib), changes: snapshot.history.length };
}
