// `ctx.fs`: reads and writes files for plugins. Paths are checked in paths.ts.

import { AgentError } from "../../../../sdk/errors.ts";
import { checkMode, FILE_MODE } from "../../../../sdk/grants/modes.ts";
import { normalizePath } from "../../../../sdk/grants/normalize.ts";
import type { FileReader, FileWriter, WriteOptions } from "../../../../sdk/mod.ts";
import { systemCode } from "../../../os/errors.ts";
import { fileCall, readOwnFile } from "../../../os/files/resource-files.ts";
import { PluginError } from "../../plugin-error.ts";
import type { PathGrants } from "../grants.ts";
import { listDirectory, makeDirectory, removeDirectory, statPath } from "./directories.ts";
import { appendFile, checkReplaceable, overwriteFile, replaceFile } from "./file-writes.ts";
import { followTrustedLinks } from "./links.ts";
import {
  checkChangeable,
  checkRegular,
  fileError,
  type HeldPath,
  holdPath,
  ifMissing,
  noDirectory,
  withHeldPath,
  withPinnedFile,
} from "./paths.ts";

export const FILE_LIMIT_BYTES = 1024 * 1024;

/**
 * Network and mount files that the kernel serves from memory. Monitors read them constantly, and the thread pool would cost four times the CPU time.
 * Nothing that can block on a disk or server belongs here.
 */
const IN_MEMORY_FILES = /^\/(proc\/(net\/[^/]+|self\/mountinfo)|sys\/class\/net\/[^/]+\/[^/]+)$/;

/** Reads such a file synchronously if the grant names its whole path, in which case links are intended. */
function readInMemoryFile(grants: PathGrants, path: string): Buffer | undefined {
  const plain = normalizePath(path);
  if (!IN_MEMORY_FILES.test(plain) || grants.literalPrefix({ kind: "read", path: plain }) !== plain) return undefined;
  grants.check({ kind: "read", path: plain });
  // If it cannot be read, the asynchronous path reports the error.
  const text = readOwnFile(plain, FILE_LIMIT_BYTES + 1);
  return text !== undefined && text.length <= FILE_LIMIT_BYTES ? text : undefined;
}

async function readHeld({ file }: HeldPath, path: string): Promise<Buffer | undefined> {
  try {
    const { facts, bytes } = await fileCall("readHead", file, FILE_LIMIT_BYTES + 1);
    checkRegular(facts, path);
    if (bytes.length <= FILE_LIMIT_BYTES) return bytes;
    throw new AgentError("generic", `${path} has more than ${FILE_LIMIT_BYTES} bytes.`, { systemCode: "EFBIG" });
  } catch (error) {
    if (systemCode(error) === "ENOENT") return undefined;
    throw fileError("read", path, error);
  }
}

async function readFile(grants: PathGrants, path: string): Promise<Buffer | undefined> {
  const read = async (whole: boolean): Promise<Buffer | undefined> =>
    withHeldPath(
      await holdPath(grants, { kind: "read", path }, whole),
      (held) => readHeld(held, path),
      () => undefined,
    );
  try {
    return readInMemoryFile(grants, path) ?? (await read(false));
  } catch (error) {
    if (!(error instanceof AgentError) || error.systemCode !== "ELOOP") throw error;
    return await read(true);
  }
}

/** Runs a modification under `permissions.write`. */
async function withWritablePath(
  grants: PathGrants,
  action: string,
  path: string,
  whole: boolean,
  perform: (held: HeldPath) => Promise<void>,
): Promise<void> {
  try {
    await withHeldPath(await holdPath(grants, { kind: "write", path }, whole), perform, () =>
      noDirectory(action, path),
    );
  } catch (error) {
    throw error instanceof PluginError ? error : fileError(action, path, error);
  }
}

/** The target of a trusted link. Below the literal part of a grant it keeps that spelling, by which the grant is matched. */
async function linkTarget(grants: PathGrants, held: HeldPath): Promise<string> {
  const target = await followTrustedLinks(held.real);
  const written = grants.literalPrefix({ kind: "write", path: held.granted });
  const base = await followTrustedLinks(written);
  return target.startsWith(`${base}/`) ? written + target.slice(base.length) : target;
}

/** Like `withWritablePath`, but also follows a trusted final link if its target is granted. */
async function writeThroughLink(
  grants: PathGrants,
  path: string,
  write: (held: HeldPath) => Promise<void>,
): Promise<void> {
  const isLink = async ({ file }: HeldPath): Promise<boolean> =>
    (await fileCall("lstat", file).catch(ifMissing))?.type === "symlink";
  const writeTarget = async (target: HeldPath): Promise<void> => {
    if (!(await isLink(target))) return await write(target);
    throw new AgentError(
      "generic",
      `${path} was not written: it is a symbolic link of another user, or a loop of links (ELOOP). Write to its target.`,
      { systemCode: "ELOOP" },
    );
  };
  await withWritablePath(grants, "write", path, true, async (held) => {
    if (await isLink(held)) await withWritablePath(grants, "write", await linkTarget(grants, held), true, writeTarget);
    else await write(held);
  });
}

async function writeFile(
  grants: PathGrants,
  path: string,
  bytes: Uint8Array,
  options: WriteOptions = {},
): Promise<void> {
  const mode = checkMode(options.mode ?? FILE_MODE, path);
  const write = async (held: HeldPath): Promise<void> => {
    if (bytes.length > FILE_LIMIT_BYTES) throw tooLarge(path);
    if (options.exclusive === true) await fileCall("create", held.file, bytes, mode);
    else if (options.append === true) await appendFile(held, path, bytes, mode);
    else if (options.preserve === true) await overwriteFile(held, path, bytes, mode);
    else await replaceFile(held, path, bytes, mode);
  };
  if (options.preserve === true && options.exclusive !== true) await writeThroughLink(grants, path, write);
  else await withWritablePath(grants, "write", path, true, write);
}

export function tooLarge(path: string): AgentError {
  return new AgentError("generic", `More than ${FILE_LIMIT_BYTES} bytes for ${path}; nothing was written.`, {
    systemCode: "EFBIG",
  });
}

async function removeFile(grants: PathGrants, path: string): Promise<void> {
  const remove = ({ file }: HeldPath): Promise<void> =>
    fileCall("unlink", file)
      .catch(ifMissing)
      .catch((error: unknown) => Promise.reject(fileError("remove", path, error)));
  await withHeldPath(await holdPath(grants, { kind: "write", path }), remove, () => undefined);
}

/** Regular files only: a directory would move files that are not granted, and a link could move to where links are followed. */
async function renameFile(grants: PathGrants, from: string, to: string): Promise<void> {
  await withWritablePath(grants, "rename", from, false, (source) =>
    withWritablePath(grants, `rename ${from} to`, to, true, async (target) => {
      // Write access must not become read access under another name.
      const isReadable = (path: string): boolean => grants.allows({ kind: "read", path });
      if ([target.granted, target.real].some(isReadable)) grants.check({ kind: "read", path: source.granted });
      const status = await fileCall("lstat", source.file);
      checkRegular(status, from);
      checkChangeable(status, from);
      await checkReplaceable(target, to);
      await fileCall("rename", source.file, target.file);
    }),
  );
}

async function changeMode(grants: PathGrants, path: string, mode: number): Promise<void> {
  checkMode(mode, path);
  await withWritablePath(grants, "change the mode of", path, true, (held) =>
    withPinnedFile(held, async (name, status) => {
      // The mode of a directory decides who can replace what is in it.
      if (status.type === "directory") grants.check({ kind: "write", path: held.granted, scope: "tree" });
      else checkRegular(status, path);
      checkChangeable(status, path);
      await fileCall("chmod", name, mode);
    }),
  );
}

export function grantedFiles(grants: PathGrants): FileReader & FileWriter {
  return {
    readText: async (path) => (await readFile(grants, path))?.toString("utf8"),
    async readBytes(path) {
      const bytes = await readFile(grants, path);
      // A copy: the rest of the buffer is uninitialised memory.
      return bytes && new Uint8Array(bytes);
    },
    list: (path) => listDirectory(grants, path),
    stat: (path, options) => statPath(grants, path, options?.followLinks ?? true),
    writeText: (path, text, options) => writeFile(grants, path, Buffer.from(text), options),
    writeBytes: (path, bytes, options) => writeFile(grants, path, bytes, options),
    remove: (path) => removeFile(grants, path),
    makeDirectory: (path, options) => makeDirectory(grants, path, options),
    removeDirectory: (path) => removeDirectory(grants, path),
    rename: (from, to) => renameFile(grants, from, to),
    chmod: (path, mode) => changeMode(grants, path, mode),
  };
}
