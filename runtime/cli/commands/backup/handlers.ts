// Input and output of `systole backup` and `systole restore`.

import { type BackupResult, backup } from "../../../client/backup/create.ts";
import type { Missing } from "../../../client/backup/missing.ts";
import { type RestoreOptions, type RestoreSummary, restore } from "../../../client/backup/restore.ts";
import { formatVersion } from "../../../kernel/cib/version.ts";
import { given } from "../../../kernel/objects.ts";
import { formatInstant } from "../../../model/values/iso8601.ts";
import { counted } from "../../../model/values/wording.ts";
import { hasCode } from "../../../os/errors.ts";
import type { CliIo } from "../../io.ts";
import { printResult, type SessionOptions, withClient } from "../../session.ts";
import { readSecretInput } from "../secret/input.ts";

export interface BackupFlags extends SessionOptions {
  readonly overwrite?: true;
  readonly withKeys?: true;
  readonly passphraseFile?: string;
}

export async function runBackup(io: CliIo, options: BackupFlags, file: string): Promise<void> {
  const { overwrite, passphraseFile, withKeys = passphraseFile !== undefined } = options;
  const passphrase = withKeys ? await readSecretInput(io, passphraseFile, "Passphrase", { isNew: true }) : undefined;
  const result = await withClient(io, options, (session) => backup(session, file, given({ overwrite, passphrase })));

  const { cluster, version, changes } = result;
  const text = `${file} has configuration ${formatVersion(version)} of cluster ${cluster} and ${formatChanges(changes)}. It contains secrets: protect it like the cluster key.`;
  printResult(io, options, { file, ...result }, text, backupNotes(result));
}

function backupNotes(result: BackupResult): string[] {
  const { node, primary, hasKeys, hasNodeFile, isKeyChanging } = result;
  const omitted = (what: string, names: readonly string[]) =>
    names.length > 0 && `The backup does not have ${what}: ${names.join(", ")}.`;

  return [
    !primary &&
      `${node} has no quorum: newer changes may exist elsewhere. Take another backup where "systole status" shows quorum.`,
    hasKeys
      ? "The keys and secrets are encrypted. Keep the passphrase outside the cluster."
      : "The backup does not have the cluster key. To include keys and secrets, add --with-keys.",
    hasKeys && isKeyChanging && "The cluster key is being changed. Take another backup afterwards.",
    !hasNodeFile && `The backup does not have the configuration file of ${node}, because it is invalid. Keep a copy.`,
    omitted("these values of the configuration file", result.omittedSettings),
    omitted("the values of these secrets, so keep them elsewhere", result.omittedSecrets),
    omitted("these files, so keep them elsewhere", result.omittedFiles),
    omitted("the keys of these remote nodes", result.omittedRemoteKeys),
    omitted("the code of these plugins, so keep their packages", result.omittedPlugins),
  ].filter((line) => line !== false);
}

export interface RestoreFlags extends Omit<RestoreOptions, "passphrase"> {
  readonly json?: true;
  readonly passphraseFile?: string;
}

export async function runRestore(io: CliIo, options: RestoreFlags, file: string, configFile: string): Promise<void> {
  const { restoredNode, ...result } = await restoreWithPassphrase(io, options, file, configFile);
  const { cluster, version, changes, aside, written, kept, missing, missingAddresses } = result;
  const when = formatInstant(Math.floor(result.takenEpochMs / 1000));

  const lines = [
    `${restoredNode} has configuration ${formatVersion(version)} of cluster ${cluster} as of ${when}, and ${formatChanges(changes)}.`,
    ...(aside === undefined ? [] : [`The previous data is in ${aside}.`]),
    ...(written.length === 0 ? [] : [`Created ${counted(written.length, "missing file")} from the backup.`]),
    ...kept.map(
      (path) => `${path} differs from the backup, and was kept. To use the backup's, move it away and restore again.`,
    ),
    ...missingAddresses.map(
      (address) =>
        `This machine does not have the address ${address}. Check that it is ${restoredNode}, and configure its network.`,
    ),
    ...formatMissing(missing, "before-start", `Supply this before you start ${restoredNode}:`),
    ...formatMissing(missing, "after-start", "Supply this when the cluster runs, unless another node has it:"),
  ];
  const next = `The store is only prepared. Restore the same backup on the other nodes, then start them all. It takes effect when a majority of restored nodes meets; a cluster that still has quorum replaces it.`;
  printResult(io, options, result, next, lines);
}

/** Prompts only if the backup needs a passphrase. */
async function restoreWithPassphrase(
  io: CliIo,
  options: RestoreFlags,
  file: string,
  configFile: string,
): Promise<RestoreSummary> {
  if (options.passphraseFile === undefined) {
    try {
      return await restore(file, configFile, options);
    } catch (error) {
      if (!hasCode(error, "backup-passphrase") || !io.inIsTerminal) throw error;
    }
  }

  const passphrase = await readSecretInput(io, options.passphraseFile, "Passphrase");
  return await restore(file, configFile, { ...options, passphrase });
}

function formatMissing(missing: readonly Missing[], time: Missing["when"], heading: string): string[] {
  const lines = missing.filter(({ when }) => when === time).map(({ text, command }) => `  ${text}: ${command}`);
  return lines.length === 0 ? [] : [heading, ...lines];
}

function formatChanges(count: number): string {
  return `${counted(count, "change")} of its history`;
}
