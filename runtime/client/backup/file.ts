// Reads and writes the backup file. It has two lines of JSON: a head with the format, its version and the checksum of
// the second line; then the content. A file of version 1 has only the store (the CIB and its history). Passwords in
// parameters are not encrypted, so the file's mode is 0600.

import { createHash } from "node:crypto";
import { existsSync } from "node:fs";
import * as Type from "typebox";
import { Compile } from "typebox/schema";
import { closed } from "../../model/values/schema.ts";
import { tryParseJson } from "../../model/values/text.ts";
import { writeFileAtomic } from "../../os/atomic-file.ts";
import { readFileBounded } from "../../os/bounded-read.ts";
import { errorText, SystoleError, systemCode } from "../../os/errors.ts";
import { backupSettingsSchema } from "../../protocol/control/backup.ts";
import { logSnapshotSchema } from "../../protocol/peer/kernel.ts";
import type { Infer } from "../../services/wire/fields.ts";
import { encryptedSchema } from "./encryption.ts";

const FORMAT = "systole-backup";
const NEWEST_VERSION = 3;
/** Without files, earlier releases can restore the backup too. */
const VERSION_WITHOUT_FILES = 2;
const MAX_BACKUP_BYTES = 256 * 1024 * 1024;
const ONLY_OWNER = 0o600;

const headSchema = closed({ format: Type.Literal(FORMAT), version: Type.Integer(), sha256: Type.String() });
const bodySchema = closed({
  cluster: Type.String(),
  node: Type.String(),
  release: Type.String(),
  takenEpochMs: Type.Integer({ minimum: 0 }),
  snapshot: logSnapshotSchema,
  settings: Type.Optional(backupSettingsSchema),
  /** The code of added plugins, in base64. The plugin lock has their digests. */
  bundles: Type.Optional(Type.Array(Type.String())),
  /** From version 3 on: the contents of the files that are not private, in base64. */
  files: Type.Optional(Type.Array(Type.String())),
  encrypted: Type.Optional(encryptedSchema),
});
const bodyCheck = Compile(bodySchema);

export type Backup = Infer<typeof bodySchema>;

function checksum(text: string): string {
  return createHash("sha256").update(text).digest("hex");
}

/**
 * The file is durable when this resolves.
 * @throws SystoleError `backup-exists`, `backup-unwritable`, `too-large`.
 */
export async function writeBackup(file: string, backup: Backup, overwrite: boolean): Promise<void> {
  if (!overwrite && existsSync(file)) {
    const text = `${file} exists already and was left as it is. Choose another name, or use --overwrite.`;
    throw new SystoleError("backup-exists", text);
  }

  const body = JSON.stringify(backup);
  const version = backup.files === undefined ? VERSION_WITHOUT_FILES : NEWEST_VERSION;
  const head = JSON.stringify({ format: FORMAT, version, sha256: checksum(body) });
  const content = `${head}\n${body}\n`;
  if (Buffer.byteLength(content) > MAX_BACKUP_BYTES) {
    const text = `No backup was made: it would exceed ${MAX_BACKUP_BYTES} bytes, and could not be restored. Remove unused plugins or secrets.`;
    throw new SystoleError("too-large", text);
  }

  try {
    writeFileAtomic(file, content, { mode: ONLY_OWNER, durable: true, concurrent: true });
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

  if (head.version > NEWEST_VERSION) {
    const text = `${file} has version ${head.version} of the backup format and this release knows ${NEWEST_VERSION}. Restore it with the release that wrote it.`;
    throw new SystoleError("backup-version", text);
  }

  const value = tryParseJson(body);
  const isIntact = checksum(body) === head.sha256 && rest.join("") === "";
  if (!isIntact || !bodyCheck.Check(value)) {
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
