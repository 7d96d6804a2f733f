// Output of `systole backup` and `systole restore`.

import { backup, type RestoreOptions, restore } from "../../../client/backup.ts";
import { formatVersion } from "../../../kernel/cib/version.ts";
import { formatInstant } from "../../../model/values/iso8601.ts";
import type { CliIo } from "../../io.ts";
import { printResult, type SessionOptions, withClient } from "../../session.ts";

export async function runBackup(
  io: CliIo,
  options: SessionOptions & { readonly overwrite?: true },
  file: string,
): Promise<void> {
  const result = await withClient(io, options, (client) => backup(client, file, options));
  const { node, cluster, version, changes, primary } = result;
  const warning = `${node} has no quorum: newer changes may exist elsewhere. Take another backup where "systole status" shows quorum.`;
  const text = `${file} has configuration ${formatVersion(version)} of cluster ${cluster} and ${formatChanges(changes)}. It has secrets: keep it as you keep the cluster key.`;
  printResult(io, options, { file, ...result }, text, primary ? [] : [warning]);
}

export interface RestoreFlags extends RestoreOptions {
  readonly json?: true;
}

export async function runRestore(io: CliIo, options: RestoreFlags, file: string, configFile: string): Promise<void> {
  const { restoredNode, ...result } = await restore(file, configFile, options);
  const { cluster, version, changes, aside } = result;
  const when = formatInstant(Math.floor(result.takenEpochMs / 1000));
  const lines = [
    `${restoredNode} has configuration ${formatVersion(version)} of cluster ${cluster} as of ${when}, and ${formatChanges(changes)}.`,
    ...(aside === undefined ? [] : [`The previous data is in ${aside}.`]),
  ];
  const next = `Restore it on all other nodes too before you start any: a node that keeps an old store can undo the restore.`;
  printResult(io, options, result, next, lines);
}

function formatChanges(count: number): string {
  return `${count} ${count === 1 ? "change" : "changes"} of its history`;
}
