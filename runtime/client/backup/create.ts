// Collects a backup from a running node, and reports what the backup lacks.

import { resolve } from "node:path";
import type { Element } from "../../kernel/cib/element.ts";
import { given } from "../../kernel/objects.ts";
import { ownedFiles } from "../../model/files/configured.ts";
import { remoteKeyRecords, secretRecords, storedRecords } from "../../model/records/cluster-secrets.ts";
import { readPluginLock } from "../../model/records/plugin-lock.ts";
import { isUnderWay, keyStateOf } from "../../model/records/roster.ts";
import { refused } from "../../os/errors.ts";
import { SECRETS_PER_EXPORT } from "../../protocol/control/backup.ts";
import { usage } from "../errors.ts";
import type { Session } from "../session.ts";
import { type BackupKeys, encryptKeys } from "./encryption.ts";
import { writeBackup } from "./file.ts";
import { type BackupSummary, summarize } from "./summary.ts";

/** Long, because a response holds a whole CIB and its history, or waits for other members. */
const TIMEOUT = { timeoutMs: 60_000 };
/** Short passphrases are refused, because anyone who has the file can try passphrases without limit. */
const MIN_PASSPHRASE_CHARACTERS = 12;
/** The room for plugin code: half of the size limit of a backup, so that plugins never make a backup too large. */
const MAX_BUNDLE_CHARACTERS = 128 * 1024 * 1024;

export interface BackupSession extends Pick<Session, "who" | "call"> {
  readonly hello: Pick<Session["hello"], "node" | "version">;
}

export interface BackupOptions {
  readonly overwrite?: boolean;
  /** Includes the cluster key, the secrets and the keys of remote nodes, encrypted with this passphrase. Needs root. */
  readonly passphrase?: string;
}

export interface BackupResult extends BackupSummary {
  /** If false, the node had no quorum, and newer changes may exist elsewhere. */
  readonly primary: boolean;
  readonly hasKeys: boolean;
  /** Whether the node's configuration file is included. False if the file is invalid. */
  readonly hasNodeFile: boolean;
  /** A key change was under way, so the cluster may end up with another key. */
  readonly isKeyChanging: boolean;
  /** The secrets whose values the backup lacks. */
  readonly omittedSecrets: readonly string[];
  /** The remote nodes whose keys the backup lacks. */
  readonly omittedRemoteKeys: readonly string[];
  /** The added plugins whose code the backup lacks. */
  readonly omittedPlugins: readonly string[];
  /** The paths of the files whose contents the backup lacks. */
  readonly omittedFiles: readonly string[];
  /** The settings of the node's configuration file whose values the backup lacks. */
  readonly omittedSettings: readonly string[];
}

export async function backup(
  session: BackupSession,
  file: string,
  { overwrite = false, passphrase }: BackupOptions = {},
): Promise<BackupResult> {
  if (passphrase !== undefined && [...passphrase].length < MIN_PASSPHRASE_CHARACTERS)
    throw usage(`No backup was made: the passphrase needs at least ${MIN_PASSPHRASE_CHARACTERS} characters.`);

  const { cluster, primary, snapshot } = await session.call("backup", {}, TIMEOUT);
  const { node, version: release } = session.hello;
  if (!snapshot.position.intact)
    throw refused("nothing-stored", `${node} has stored no configuration yet, so there is nothing to back up.`);

  const { cib } = snapshot;
  const keys = passphrase === undefined ? undefined : await fetchKeys(session, cib);
  const { settings } = await session.call("backup-settings", {}, TIMEOUT);
  const bundles = await fetchBundles(session, cib);
  const files = await fetchFiles(session, cib, keys !== undefined);

  // `bundles` is written even if it is empty: 0.4.0 takes a file of version 2 without additions for a damaged one.
  const additions = { ...given({ settings, files: files.public }), bundles: [...bundles.values()] };
  const plain = { cluster, node, release, takenEpochMs: Date.now(), snapshot, ...additions };
  const encrypted =
    keys && passphrase
      ? await encryptKeys({ ...keys, ...given({ files: files.private }) }, plain, passphrase)
      : undefined;
  await writeBackup(resolve(file), { ...plain, ...given({ encrypted }) }, overwrite);

  const revisions = new Set(keys?.secrets.map(({ revision }) => revision));
  const omitted = (records: ReturnType<typeof storedRecords>) =>
    [...records].flatMap(([name, { revision }]) => (revisions.has(revision) ? [] : name)).sort();
  return {
    primary,
    ...summarize(plain),
    hasKeys: keys !== undefined,
    hasNodeFile: (keys ?? settings) !== undefined,
    isKeyChanging: isUnderWay(keyStateOf(cib).change),
    omittedSecrets: omitted(secretRecords(cib)),
    omittedRemoteKeys: omitted(remoteKeyRecords(cib)),
    omittedPlugins: readPluginLock(cib).plugins.flatMap(({ name, current }) =>
      bundles.has(current.sha512) ? [] : name,
    ),
    omittedFiles: files.omitted,
    omittedSettings: keys === undefined ? (settings?.withheld ?? []) : [],
  };
}

/**
 * Fetches the code of the added plugins, in base64, by digest. Previous versions, which only a rollback needs, are
 * fetched last in case not everything fits.
 */
async function fetchBundles(session: BackupSession, cib: Element): Promise<ReadonlyMap<string, string>> {
  const { digestOf } = await import("../../plugin-host/bundling.ts");
  const { plugins } = readPluginLock(cib);
  const versions = [...plugins.map(({ current }) => current), ...plugins.flatMap(({ previous }) => previous ?? [])];

  const bundles = new Map<string, string>();
  let freeCharacters = MAX_BUNDLE_CHARACTERS;
  for (const sha512 of new Set(versions.map((version) => version.sha512))) {
    const { bytes } = await session.call("backup-plugin", { sha512 }, TIMEOUT);

    // Skip a bundle that the node lacks, that does not fit, or that is damaged.
    if (bytes === undefined || bytes.length > freeCharacters || digestOf(Buffer.from(bytes, "base64")) !== sha512)
      continue;

    bundles.set(sha512, bytes);
    freeCharacters -= bytes.length;
  }
  return bundles;
}

/** Fetches the contents of the resources' files, in base64. Both lists are undefined if there are no files. */
async function fetchFiles(session: BackupSession, cib: Element, includesPrivate: boolean) {
  const found = { public: new Set<string>(), private: new Set<string>() };
  const omitted: string[] = [];
  for (const { path, digest, isPrivate } of ownedFiles(cib)) {
    const isWanted = includesPrivate || !isPrivate;
    const { content } = isWanted ? await session.call("file-read", { who: session.who, digest }, TIMEOUT) : {};
    if (content === undefined) omitted.push(path);
    else found[isPrivate ? "private" : "public"].add(content);
  }

  const listed = (contents: Set<string>) => (ownedFiles(cib).length === 0 ? undefined : [...contents]);
  return { public: listed(found.public), private: listed(found.private), omitted };
}

async function fetchKeys(session: BackupSession, cib: Element): Promise<BackupKeys> {
  const remaining = [...storedRecords(cib).values()].map(({ revision }) => revision);
  const fetchPage = () =>
    session.call("backup-keys", { who: session.who, revisions: remaining.splice(0, SECRETS_PER_EXPORT) }, TIMEOUT);

  const { clusterKey, nodeFile, secrets: first } = await fetchPage();
  const secrets = [...first];
  while (remaining.length > 0) secrets.push(...(await fetchPage()).secrets);
  return { clusterKey, nodeFile, secrets };
}
