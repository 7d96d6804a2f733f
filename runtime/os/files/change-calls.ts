// The calls that change a service's files. They run in a file helper process (helper-main.ts). Names below a directory
// are bytes, because they need not be UTF-8.

import { randomUUID } from "node:crypto";
import { constants, type Stats } from "node:fs";
import * as fs from "node:fs/promises";
import { dirname } from "node:path";
import { errorName } from "./error-names.ts";
import { copyAttributes, createSpecialFile } from "./native-calls.ts";
import { flushPath, OPEN_FLAGS } from "./service-calls.ts";

const CREATE_FLAGS = constants.O_WRONLY | constants.O_CREAT | OPEN_FLAGS;
const MODE_BITS = 0o7777;
const SET_ID_BITS = 0o6000;
const SET_GROUP_BIT = 0o2000;
/** The mode of a new directory until it is complete. */
const PRIVATE_MODE = 0o700;
/** The id that makes chown(2) leave the owner or group as it is. */
const SAME_ID = -1;

/** A handler for `catch` that ignores a missing file. */
function ifMissing(error: unknown): undefined {
  if (errorName(error) === "ENOENT") return undefined;
  throw error;
}

function succeeds(call: Promise<void>): Promise<boolean> {
  return call.then(
    () => true,
    () => false,
  );
}

function entryOf(directory: Buffer, name: Buffer): Buffer {
  return Buffer.concat([directory, Buffer.from("/"), name]);
}

async function overwrite(path: string, text: string): Promise<void> {
  const file = await fs.open(path, CREATE_FLAGS | constants.O_TRUNC);
  try {
    await file.writeFile(text);
    await file.sync();
  } finally {
    await file.close();
  }
}

/**
 * Sets the owner and mode through a descriptor, so that a link that replaces the new directory cannot redirect the
 * change.
 */
async function createDirectory(path: string, mode: number, uid: number | undefined): Promise<void> {
  await fs.mkdir(path, PRIVATE_MODE);
  const directory = await fs.open(path, constants.O_RDONLY | constants.O_DIRECTORY | constants.O_NOFOLLOW);
  try {
    if (uid !== undefined) await directory.chown(uid, SAME_ID);
    await directory.chmod(mode | ((await directory.stat()).mode & SET_GROUP_BIT));
  } catch (error) {
    // Remove the directory, or the next attempt would take it for complete.
    await succeeds(fs.rmdir(path));
    throw error;
  } finally {
    await directory.close();
  }
}

async function removeTree(path: Buffer): Promise<void> {
  const stats = await fs.lstat(path).catch(ifMissing);
  if (stats === undefined) return;
  if (!stats.isDirectory()) return await fs.unlink(path).catch(ifMissing);
  // An empty directory need not be readable.
  if (await succeeds(fs.rmdir(path))) return;

  for (const name of await fs.readdir(path, "buffer")) await removeTree(entryOf(path, name));
  await fs.rmdir(path);
}

async function symbolicLink(target: string, path: string): Promise<void> {
  const temporary = `${dirname(path)}/.link-${randomUUID()}`;
  await fs.symlink(target, temporary);
  await fs.rename(temporary, path).catch(async (error: unknown) => {
    await fs.unlink(temporary);
    throw error;
  });
}

/**
 * Copies owner, times, extended attributes and mode. If the owner cannot be set, the copy loses its set-id bits, which
 * would otherwise give the rights of the copying user.
 */
async function copyMetadata(from: Buffer, to: Buffer, stats: Stats): Promise<void> {
  const hasOwner = await succeeds(fs.lchown(to, stats.uid, stats.gid));
  if (!hasOwner) await succeeds(fs.lchown(to, SAME_ID, stats.gid));
  await fs.lutimes(to, stats.atimeMs / 1_000, stats.mtimeMs / 1_000);
  if (stats.isSymbolicLink()) return;

  // Only a writable file takes attributes.
  await fs.chmod(to, PRIVATE_MODE);
  await copyAttributes(from, to);
  await fs.chmod(to, stats.mode & MODE_BITS & ~(hasOwner ? 0 : SET_ID_BITS));
}

async function copyTree(from: Buffer, to: Buffer): Promise<void> {
  const stats = await fs.lstat(from);
  if (stats.isDirectory()) {
    await fs.mkdir(to, PRIVATE_MODE);
    for (const name of await fs.readdir(from, "buffer")) await copyTree(entryOf(from, name), entryOf(to, name));
  } else if (stats.isFile()) await fs.copyFile(from, to, constants.COPYFILE_EXCL | constants.COPYFILE_FICLONE);
  else if (stats.isSymbolicLink()) await fs.symlink(await fs.readlink(from, "buffer"), to);
  else await createSpecialFile(to, stats.mode, stats.rdev);

  await copyMetadata(from, to, stats);
  if (stats.isDirectory() || stats.isFile()) await flushPath(to);
}

function refuse(message: string): never {
  throw Object.assign(new Error(message), { code: "EINVAL" });
}

export const changeCalls = {
  overwrite,
  createDirectory,
  symbolicLink,
  createFile: async (path: string) => await (await fs.open(path, CREATE_FLAGS)).close(),
  changeMode: async (path: string, added: number, removed: number) =>
    await fs.chmod(path, ((await fs.stat(path)).mode | added) & ~removed & MODE_BITS),
  removeFile: (path: string) => fs.unlink(path).catch(ifMissing),
  removeEmptyDirectory: (path: string) => fs.rmdir(path).catch(ifMissing),
  removeTree: async (path: string) =>
    path === "/" ? refuse("the root directory") : await removeTree(Buffer.from(path)),
  move: (from: string, to: string) => fs.rename(from, to),
  hardLink: (from: string, to: string) => fs.link(from, to),
  async copyFile(from: string, to: string) {
    await fs.copyFile(from, to, constants.COPYFILE_FICLONE);
    await flushPath(to);
  },
  async copyTree(from: string, to: string) {
    if (to.startsWith(`${from}/`)) refuse("a copy into itself");
    await copyTree(Buffer.from(from), Buffer.from(to));
  },
};

export type ChangeName = keyof typeof changeCalls;
