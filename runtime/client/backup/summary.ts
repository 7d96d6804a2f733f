// What both `backup` and `restore` tell of a backup.

import { versionOf } from "../../kernel/cib/version.ts";
import type { CibVersion } from "../../kernel/messages.ts";
import type { Backup } from "./file.ts";

export interface BackupSummary {
  readonly cluster: string;
  /** The node that the backup was taken from. */
  readonly node: string;
  readonly takenEpochMs: number;
  readonly version: CibVersion;
  /** The number of history entries. */
  readonly changes: number;
}

export function summarize({ cluster, node, takenEpochMs, snapshot }: Backup): BackupSummary {
  return { cluster, node, takenEpochMs, version: versionOf(snapshot.cib), changes: snapshot.history.length };
}
