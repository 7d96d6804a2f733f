// Writes the cluster's durable state to a backup file, and restores a node's store from one.
//
// A backup is two lines of JSON: format, version and the checksum of the second line; then the state and its origin. It
// contains everything in the store, including passwords of fence devices, so its mode is 0600. The values of the
// cluster's secrets are not in the store.
// A restore needs a stopped node. model/restore.ts defines what it takes from the backup.

import { createHash } from "node:crypto";
import { existsSync, promises as fs } from "node:fs";
import { dirname, join } from "node:path";
import * as Type from "typebox";
import { Compile } from "typebox/schema";
import type { Element } from "../../kernel/cib/element.ts";
import { snapshotOf } from "../../kernel/cib/log.ts";
import type { LogSnapshot } from "../../kernel/messages.ts";
import type { NodeList } from "../../model/node-list.ts";
import { restoredSnapshot } from "../../model/restore.ts";
import { closed } from "../../model/values/schema.ts";
import { tryParseJson } from "../../model/values/text.ts";
import { writeFileAtomic } from "../../os/atomic-file.ts";
import { readFileBounded } from "../../os/bounded-read.ts";
import { epochMs } from "../../os/clock.ts";
import { errorText, SystoleError, systemCode } from "../../os/errors.ts";
import { lockStateDirectory } from "../../os/state-directory.ts";
import { logSnapshotSchema } from "../../protocol/peer/kernel.ts";
import type { Infer } from "../../services/wire/fields.ts";
import { diskError, realFiles } from "./files.ts";
import { recover } from "./recover.ts";
import { openStore } from "./store.ts";

const FORMAT = "systole-backup";
/** Format version. Any other is refused. */
const BACKUP_VERSION = 1;
const MAX_BACKUP_BYTES = 256 * 1024 * 1024;
const ONLY_OWNER = 0o600;
/** Relative to the state directory. */
export const STORE_DIRECTORY = "cib";

const headSchema = closed({ format: Type.Literal(FORMAT), version: Type.Integer(), sha256: Type.String() });
const bodySchema = closed({
  cluster: Type.String(),
  node: Type.String(),
  release: Type.String(),
  takenEpochMs: Type.Integer({ minimum: 0 }),
  snapshot: logSnapshotSchema,
});

export type Backup = Infer<typeof bodySchema>;

function checksum(text: string): string {
  return createHash("sha256").update(text).digest("hex");
}

/**
 * The file is durable when this resolves.
 * @throws SystoleError `backup-exists`, `backup-unwritable`.
 */
export async function writeBackup(file: string, backup: Backup, overwrite: boolean): Promise<void> {
  if (!overwrite && existsSync(file)) {
    const text = `${file} exists already and was left as it is. Choose another name, or use --overwrite.`;
    throw new SystoleError("backup-exists", text);
  }

  const body = JSON.stringify(backup);
  const head = JSON.stringify({ format: FORMAT, version: BACKUP_VERSION, sha256: checksum(body) });
  try {
    writeFileAtomic(file, `${head}\n${body}\n`, { mode: ONLY_OWNER, durable: true, concurrent: true });
  } catch (error) {
    const text = `No backup was made: ${file} cannot be written (${systemCode(error) || errorText(error)}). Choose a writable directory with enough free space.`;
    throw new SystoleError("backup-unwritable", text);
  }
}

/**
 * @throws SystoleError `backup-unreadable`, `backup-invalid` (not a backup, truncated or modified), `backup-version`.
 */
export async function readBackup(file: string): Promise<Backup> {
  const text = readText(file);
  const [first = "", body = "", ...rest] = text.split("\n");
  const head = tryParseJson(first);
  if (!Compile(headSchema).Check(head)) {
    throw new SystoleError(
      "backup-invalid",
      `${file} is not a backup of Systole. Give a file that "systole backup" wrote.`,
    );
  }
  if (head.version !== BACKUP_VERSION) {
    const text = `${file} has version ${head.version} of the backup format and this release knows ${BACKUP_VERSION}. Restore it with the release that wrote it.`;
    throw new SystoleError("backup-version", text);
  }
  const value = tryParseJson(body);
  if (checksum(body) !== head.sha256 || rest.join("") !== "" || !Compile(bodySchema).Check(value)) {
    const text = `${file} is damaged: its checksum does not match, so nothing was restored. Use another copy of it.`;
    throw new SystoleError("backup-invalid", text);
  }
  return value;
}

function readText(file: string): string {
  try {
    return readFileBounded(file, MAX_BACKUP_BYTES).toString();
  } catch (error) {
    const text = `${file} cannot be read (${errorText(error)}), so nothing was restored. Check the path.`;
    throw new SystoleError("backup-unreadable", text);
  }
}

export interface Restored {
  /** Where the previous store was moved. */
  readonly aside: string | undefined;
  readonly cib: Element;
}

/**
 * Creates the store of a stopped node from a backup. Refuses a non-empty store, unless `overwrite` is set: it is then
 * moved aside, not deleted.
 * @throws SystoleError `store-not-empty`, `already-running`, or a disk error.
 */
export async function restoreBackup(
  stateDirectory: string,
  backup: Backup,
  overwrite: boolean,
  nodes: NodeList = [],
): Promise<Restored> {
  const state = lockStateDirectory(stateDirectory, epochMs());
  try {
    const directory = join(stateDirectory, STORE_DIRECTORY);
    const { aside, present } = await makeRoom(directory, overwrite);
    const snapshot = restoredSnapshot(backup.snapshot, present, nodes);
    const store = await openStore(directory);
    try {
      await store.persist([{ record: "whole", snapshot }]);
    } finally {
      await store.close();
    }
    return { aside, cib: snapshot.cib };
  } finally {
    state.release();
  }
}

async function makeRoom(
  directory: string,
  overwrite: boolean,
): Promise<{ readonly aside?: string; readonly present?: LogSnapshot }> {
  const exists = await fs.stat(directory).then(
    () => true,
    (error: unknown) => {
      if (systemCode(error) === "ENOENT") return false;
      throw diskError(directory, error);
    },
  );
  if (!exists) return {};

  const { log, damage } = await recover(directory, realFiles);
  if (log.position.empty && damage === undefined) return {};
  if (!overwrite) {
    const { epoch, admin_epoch: adminEpoch } = log.document.attributes;
    const has = damage === undefined ? `has configuration ${adminEpoch}.${epoch}` : `is damaged (${damage})`;
    const text = `The store in ${directory} ${has}, so nothing was restored. Name a node with an empty one, or use --overwrite: the present store is then moved aside.`;
    throw new SystoleError("store-not-empty", text);
  }

  const aside = `${directory}-before-restore-${epochMs()}`;
  await realFiles.rename(directory, aside);
  await realFiles.syncDirectory(dirname(directory));
  // Whatever a damaged store still holds is used too.
  return log.position.index === 0 ? { aside } : { aside, present: snapshotOf(log) };
}
