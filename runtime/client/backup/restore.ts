// Prepares a stopped node or a blank machine from a backup. Everything is checked before the first file is written.

import { existsSync } from "node:fs";
import { join } from "node:path";
import { given } from "../../kernel/objects.ts";
import { entryOf, isSameLinks } from "../../model/node-list.ts";
import { isValidSecretName } from "../../model/records/cluster-secrets.ts";
import { readPluginLock } from "../../model/records/plugin-lock.ts";
import { replacementOf, rosterOf } from "../../model/records/roster.ts";
import type { NodeConfig } from "../../node/config/config.ts";
import { generationFile } from "../../node/config/generation.ts";
import { listOf } from "../../node/config/node-file.ts";
import { contentDirectory, digestOf as digestOfContent } from "../../node/files/store.ts";
import { secretFileContent, secretPath } from "../../node/secrets/files.ts";
import { type RestoredFile, restoreBackup } from "../../node/store/backup.ts";
import { refused, SystoleError } from "../../os/errors.ts";
import { type BackupKeys, decryptKeys } from "./encryption.ts";
import { type Backup, readBackup } from "./file.ts";
import { findMissing, type Missing } from "./missing.ts";
import { type BackupSummary, summarize } from "./summary.ts";
import { existingTarget, missingAddresses, newTarget } from "./target.ts";

export interface RestoreOptions {
  /** Move existing state aside instead of refusing. */
  readonly overwrite?: boolean;
  /** Accept a backup of a cluster with another name. Its cluster key and its remote nodes' keys are left out. */
  readonly otherCluster?: boolean;
  /** The node that this machine is. Its configuration file is written if it is missing. */
  readonly node?: string;
  /**
   * Decrypts the keys and secrets. With a passphrase, a backup without an encrypted part is refused, because nothing
   * authenticates such a backup.
   */
  readonly passphrase?: string;
  /** Leave the encrypted part out. */
  readonly withoutKeys?: boolean;
}

export interface RestoreSummary extends BackupSummary {
  readonly restoredNode: string;
  /** The path to which the node's previous state was moved. */
  readonly aside?: string;
  /** The files that were created, besides the store. */
  readonly written: readonly string[];
  /** The files that differ from the backup's, and were left as they are. */
  readonly kept: readonly string[];
  /** The files, settings, secrets and plugins that this node still lacks. */
  readonly missing: readonly Missing[];
  /** The node's addresses that this machine does not have. */
  readonly missingAddresses: readonly string[];
  /** The cluster's secrets whose values this node lacks. */
  readonly missingSecrets: readonly string[];
  /** The added plugins whose code this node lacks. */
  readonly missingPlugins: readonly string[];
}

/** Creates the store of the node that `configFile` describes, and any other file of the node that is missing. */
export async function restore(file: string, configFile: string, options: RestoreOptions = {}): Promise<RestoreSummary> {
  const { overwrite = false, otherCluster = false, node } = options;
  if (node === undefined && !existsSync(configFile)) {
    const text = `${configFile} does not exist, so nothing was restored. Check the path, or add --node NAME to write it from the backup.`;
    throw new SystoleError("config-unreadable", text);
  }

  const backup = await readBackup(file);
  const keys = await unlock(file, backup, options);
  const isNew = node !== undefined && !existsSync(configFile);
  const target = isNew ? newTarget(configFile, node, backup, keys) : existingTarget(configFile, node);
  const { config } = target;
  if (backup.cluster !== config.cluster && !otherCluster) {
    const text = `${file} is from cluster ${backup.cluster}, but this node belongs to ${config.cluster}, so nothing was restored. To restore it anyway, add --other-cluster.`;
    throw refused("other-cluster", text);
  }

  const bundles = await bundleFiles(file, backup, config);
  // The node's file comes last, because it lets the node start.
  const filesFor = (hasStore: boolean) => [
    ...bundles,
    ...contentFiles([...(backup.files ?? []), ...(keys?.files ?? [])], config),
    ...(keys === undefined ? [] : keyFiles(keys, backup, config)),
    ...generationFiles(backup, config, hasStore),
    ...(isNew ? [{ path: config.file, content: target.text }] : []),
  ];
  const { aside, cib, written, kept } = await restoreBackup(
    config.stateDirectory,
    backup,
    overwrite,
    listOf(config.nodes),
    filesFor,
  );

  const missing = await findMissing(target, backup, cib);
  const namesOf = (wanted: Missing["kind"]) => missing.flatMap(({ kind, name }) => (kind === wanted ? name : []));
  return {
    restoredNode: config.self.name,
    ...summarize(backup),
    ...given({ aside }),
    written,
    kept,
    missing,
    missingAddresses: missingAddresses(config.self),
    missingSecrets: namesOf("secret"),
    missingPlugins: namesOf("plugin"),
  };
}

/**
 * Decrypts the backup's keys. Undefined if it has none, or they are to be left out.
 * @throws SystoleError `backup-passphrase`
 */
async function unlock(
  file: string,
  { encrypted, ...rest }: Backup,
  { passphrase, withoutKeys }: RestoreOptions,
): Promise<BackupKeys | undefined> {
  if (withoutKeys || (encrypted ?? passphrase) === undefined) return undefined;

  const refusal = (cause: string, remedy: string) =>
    new SystoleError("backup-passphrase", `${file} ${cause}, so nothing was restored. ${remedy}`);
  if (encrypted === undefined) throw refusal("has no encrypted keys", "If it is the right file, give no passphrase.");
  if (passphrase === undefined)
    throw refusal("has encrypted keys", "Give its passphrase with --passphrase-file, or add --without-keys.");

  const keys = await decryptKeys(encrypted, rest, passphrase);
  if (keys === undefined) throw refusal("has another passphrase or was modified", "Check the passphrase.");
  return keys;
}

/**
 * The files for the code of the backup's plugins, each verified against the plugin lock.
 * @throws SystoleError `backup-invalid`
 */
async function bundleFiles(
  file: string,
  { snapshot, bundles = [] }: Backup,
  config: NodeConfig,
): Promise<RestoredFile[]> {
  const { bundleDirectory, digestOf, openBundleStore } = await import("../../plugin-host/bundling.ts");
  const store = openBundleStore(bundleDirectory(config.stateDirectory));
  const locked = readPluginLock(snapshot.cib).plugins.flatMap(({ current, previous }) => [
    current.sha512,
    previous?.sha512,
  ]);

  return bundles.map((bundle) => {
    const content = Buffer.from(bundle, "base64");
    const sha512 = digestOf(content);
    if (locked.includes(sha512)) return { path: store.pathOf(sha512), content };

    const text = `${file} is damaged: the code of a plugin does not match its digest, so nothing was restored. Use another copy of it.`;
    throw new SystoleError("backup-invalid", text);
  });
}

function contentFiles(contents: readonly string[], { stateDirectory }: NodeConfig): RestoredFile[] {
  return contents
    .map((text) => Buffer.from(text, "base64"))
    .map((content) => ({ path: join(contentDirectory(stateDirectory), digestOfContent(content)), content }));
}

/**
 * The files for the secrets and the cluster key. A cluster with another name gets only the secrets, without the cluster
 * key and the remote nodes' keys: it must not be able to command the machines of the original.
 */
function keyFiles({ clusterKey, secrets }: BackupKeys, backup: Backup, config: NodeConfig): RestoredFile[] {
  const isSameCluster = backup.cluster === config.cluster;
  const files = secrets
    .filter(({ name }) => isSameCluster || isValidSecretName(name))
    .map((secret) => ({
      path: secretPath(config.stateDirectory, secret.revision),
      content: `${JSON.stringify(secretFileContent(secret))}\n`,
    }));
  return isSameCluster ? [...files, { path: config.keyFile, content: `${clusterKey}\n` }] : files;
}

/**
 * The generation file, if the node's machine was ever replaced: the file marks this machine as the replacement. A
 * machine that has a store, or the node's former addresses, gets no such file. It may be the replaced machine, which
 * must stay shut out.
 */
function generationFiles({ snapshot }: Backup, { self, file }: NodeConfig, hasStore: boolean): RestoredFile[] {
  const roster = rosterOf(snapshot.cib);
  const replacement = roster && replacementOf(roster, self.id);
  if (roster === undefined || replacement === undefined || hasStore) return [];

  const currentLinks = entryOf(roster.nodes, self.id)?.links ?? [];
  const isFormer = isSameLinks(self.links, replacement.links) && !isSameLinks(self.links, currentLinks);
  return isFormer ? [] : [{ path: generationFile(file), content: `${replacement.generation}\n` }];
}
