// The ways in which `ctx.fs` writes a file: replace, overwrite and append. `held` is a path that has passed the
// permission check, and whose directory is kept open (paths.ts). `path` is what the plugin wrote, for messages.

import { randomUUID } from "node:crypto";
import { constants } from "node:fs";
import { join } from "node:path";
import { AgentError } from "../../../../sdk/errors.ts";
import { systemCode } from "../../../os/errors.ts";
import type { Creation, FileFacts } from "../../../os/files/calls.ts";
import { fileCall } from "../../../os/files/resource-files.ts";
import { isTrusted } from "./links.ts";
import { checkChangeable, checkRegular, fileError, type HeldPath, ifMissing, withPinnedFile } from "./paths.ts";

/**
 * Errors of a replacement that allow an in-place write: the directory takes no new file (/proc, /sys), the owner cannot
 * be set, or the file is a mount point. ENOSPC is not one: an in-place write would then destroy the content.
 */
const NOT_REPLACEABLE: ReadonlySet<string> = new Set([
  "ENOENT",
  "EACCES",
  "EPERM",
  "EROFS",
  "EINVAL",
  "ENOTSUP",
  "EBUSY",
]);
/** How much of a file's name goes into the name of its temporary file, which must not exceed 255 bytes. */
const NAME_PREFIX_CHARACTERS = 64;
const PERMISSION_BITS = 0o777;
/** Sticky and writable by all, as /tmp. */
const SHARED_DIRECTORY_BITS = 0o1002;

/** Throws for a device, FIFO, socket or directory, which is never replaced. Returns the status of the existing file. */
export async function checkReplaceable({ file }: HeldPath, path: string): Promise<FileFacts | undefined> {
  const status = await fileCall("lstat", file).catch(ifMissing);
  if (status !== undefined && status.type !== "symlink") checkRegular(status, path);
  return status;
}

async function replaceAtomically(held: HeldPath, bytes: Uint8Array, mode: number, creation?: Creation): Promise<void> {
  const fresh = join(held.directory, `.${held.name.slice(0, NAME_PREFIX_CHARACTERS)}.${randomUUID()}`);
  await fileCall("create", fresh, bytes, mode, creation);
  try {
    await fileCall("rename", fresh, held.file);
  } catch (error) {
    await fileCall("unlink", fresh).catch(ifMissing);
    throw error;
  }
}

async function writeInPlace(held: HeldPath, path: string, bytes: Uint8Array, flags: number): Promise<void> {
  await withPinnedFile(held, async (name, status) => {
    checkRegular(status, path);
    checkChangeable(status, path);
    await fileCall("write", name, bytes, flags);
  });
}

/** Replaces any file or link by a new file that the node's user owns. */
export async function replaceFile(held: HeldPath, path: string, bytes: Uint8Array, mode: number): Promise<void> {
  const before = await checkReplaceable(held, path);
  try {
    await replaceAtomically(held, bytes, mode);
  } catch (error) {
    if (before === undefined || !NOT_REPLACEABLE.has(systemCode(error))) throw error;
    // /proc answers ENOENT for the temporary file, which would pass for a missing file.
    const code = systemCode(error) === "ENOENT" ? "ENOTSUP" : systemCode(error);
    throw new AgentError(
      fileError("write", path, error).code,
      `Cannot replace ${path} by a new file (${code}): check the permissions of its directory, or write in place with { preserve: true }.`,
      { cause: error, systemCode: code },
    );
  }
}

/**
 * Refuses another user's file in a directory like /tmp, where anybody can plant a file to read what is written to it.
 * Linux's fs.protected_regular does the same.
 */
async function checkOwnerInSharedDirectory(
  { directory: folder }: HeldPath,
  { uid }: FileFacts,
  path: string,
): Promise<void> {
  // The files of root and of the node's user are safe.
  if (isTrusted(uid)) return;
  const directory = await fileCall("stat", folder);
  if ((directory.mode & SHARED_DIRECTORY_BITS) !== SHARED_DIRECTORY_BITS || directory.uid === uid) return;
  throw new AgentError(
    "privileges",
    `${path} was not written: it belongs to another user, in a world-writable directory. Remove it first.`,
    { systemCode: "EACCES" },
  );
}

/** Writes a file, atomically where possible. An existing file keeps its owner, group and permission bits. */
export async function overwriteFile(held: HeldPath, path: string, bytes: Uint8Array, mode: number): Promise<void> {
  const before = await fileCall("lstat", held.file).catch(ifMissing);
  if (before === undefined) return await replaceAtomically(held, bytes, mode);
  checkRegular(before, path);
  await checkOwnerInSharedDirectory(held, before, path);
  try {
    await replaceAtomically(held, bytes, before.mode & PERMISSION_BITS, { owner: before });
  } catch (error) {
    if (!NOT_REPLACEABLE.has(systemCode(error))) throw error;
    await writeInPlace(held, path, bytes, constants.O_TRUNC);
  }
}

export async function appendFile(held: HeldPath, path: string, bytes: Uint8Array, mode: number): Promise<void> {
  try {
    await fileCall("create", held.file, bytes, mode, { append: true });
  } catch (error) {
    if (systemCode(error) !== "EEXIST") throw error;
    await writeInPlace(held, path, bytes, constants.O_APPEND);
  }
}

/** Writes the file and its directory entry to the disk. */
export async function flushFile(held: HeldPath, path: string): Promise<void> {
  await withPinnedFile(held, async (name, status) => {
    checkRegular(status, path);
    await fileCall("flush", name);
  });
  await fileCall("flush", held.directory);
}
