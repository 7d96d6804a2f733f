// Output of `systole backup` and `systole restore`.

import { backup, type RestoreOptions, restore } from "../../../client/backup.ts";
import { formatVersion } from "../../../kernel/cib/version.ts";
import { formatInstant } from "../../../model/values/iso8601.ts";
import { counted } from "../../../model/values/wording.ts";
import type { CliIo } from "../../io.ts";
import { printResult, type SessionOptions, withClient } from "../../session.ts";

export async function runBackup(
  io: CliIo,
  options: SessionOptions & { readonly overwrite?: true },
  file: string,
): Promise<void> {
  const result = await withClient(io, options, (client) => backup(client, file, options));
  const { node, cluster, version, changes, primary, omittedSecrets, omittedPlugins } = result;
  const warning = `${node} has no quorum: newer changes may exist elsewhere. Take another backup where "systole status" shows quorum.`;
  const text = `${file} has configuration ${formatVersion(version)} of cluster ${cluster} and ${formatChanges(changes)}. It contains secrets: protect it like the cluster key.`;
  const omitted = `The backup does not have the values of these secrets, so keep them elsewhere: ${omittedSecrets.join(", ")}.`;
  const plugins = `The backup does not have the code of these plugins, so keep their packages: ${omittedPlugins.join(", ")}.`;
  const lines = [
    ...(primary ? [] : [warning]),
    ...(omittedSecrets.length === 0 ? [] : [omitted]),
    ...(omittedPlugins.length === 0 ? [] : [plugins]),
  ];
  printResult(io, options, { file, ...result }, text, lines);
}

export interface RestoreFlags extends RestoreOptions {
  readonly json?: true;
}

export async function runRestore(io: CliIo, options: RestoreFlags, file: string, configFile: string): Promise<void> {
  const { restoredNode, ...result } = await restore(file, configFile, options);
  const { cluster, version, changes, aside, missingSecrets, missingPlugins } = result;
  const when = formatInstant(Math.floor(result.takenEpochMs / 1000));
  const missing = `${restoredNode} lacks the values of these secrets: ${missingSecrets.join(", ")}. When the cluster runs, set those that no node has: "systole secret set NAME".`;
  const plugins = `${restoredNode} lacks the code of these plugins: ${missingPlugins.join(", ")}. When the cluster runs, add those that no node has: "systole plugin add PACKAGE", then "systole resource cleanup".`;
  const lines = [
    `${restoredNode} has configuration ${formatVersion(version)} of cluster ${cluster} as of ${when}, and ${formatChanges(changes)}.`,
    ...(aside === undefined ? [] : [`The previous data is in ${aside}.`]),
    ...(missingSecrets.length === 0 ? [] : [missing]),
    ...(missingPlugins.length === 0 ? [] : [plugins]),
  ];
  const next = `Restore it on all other nodes too before you start any: a node that keeps an old store can undo the restore.`;
  printResult(io, options, result, next, lines);
}

function formatChanges(count: number): string {
  return `${counted(count, "change")} of its history`;
}
