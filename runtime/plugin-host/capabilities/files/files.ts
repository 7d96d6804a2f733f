// `ctx.fs`: reads and writes files for plugins. paths.ts checks each path against the plugin's permissions, and "holds"
// it: its directory stays open, so that it cannot be replaced by a link meanwhile.
//
// The flag `whole` (the `true` or `false` after a path) follows a link in the last component, if the permission names
// it literally and root or the node's user owns it. Without the flag, the link itself is meant, as in a removal.

import { AgentError } from "../../../../sdk/errors.ts";
import { checkMode, FILE_MODE } from "../../../../sdk/grants/modes.ts";
import { normalizePath } from "../../../../sdk/grants/normalize.ts";
import type { FileOwner, FileReader, FileWriter, SystemCalls, WriteOptions } from "../../../../sdk/mod.ts";
import { systemCode } from "../../../os/errors.ts";
import { fileCall, readOwnFile } from "../../../os/files/resource-files.ts";
import { findAccount, findGroupId } from "../../../os/programs/user.ts";
import { setBounded } from "../../bounded-map.ts";
import { PluginError } from "../../plugin-error.ts";
import type { PathGrants } from "../grants.ts";
import { listDirectory, makeDirectory, removePath, statPath } from "./directories.ts";
import { appendFile, checkReplaceable, flushFile, overwriteFile, replaceFile } from "./file-writes.ts";
import {
  checkChangeable,
  checkRegular,
  fileError,
  type HeldPath,
  holdPath,
  ifMissing,
  linkTarget,
  noDirectory,
  throughLink,
  withHeldPath,
  withPinnedFile,
} from "./paths.ts";

export const FILE_LIMIT_BYTES = 1024 * 1024;
/** The id with which chown(2) leaves the owner or group unchanged. */
const UNCHANGED_ID = -1;

/**
 * Network and mount files that the kernel serves from memory. Monitors read them constantly, and the thread pool would
 * cost four times the CPU time. Nothing that can block on a disk or server belongs here.
 */
const IN_MEMORY_FILES = /^\/(proc\/(net\/[^/]+|self\/mountinfo)|sys\/class\/net\/[^/]+\/[^/]+)$/;

/**
 * Reads an in-memory file synchronously. Undefined unless the grant names its whole path, so that its links are
 * intended.
 */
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

/**
 * Whether the file belongs to a process or control group that has ended since it was opened. It then counts as missing.
 */
function hasVanished(path: string, error: unknown): boolean {
  const code = error instanceof AgentError ? error.systemCode : systemCode(error);
  return (code === "ESRCH" && path.startsWith("/proc/")) || (code === "ENODEV" && path.startsWith("/sys/fs/cgroup/"));
}

/**
 * Reads a file, or resolves to undefined if it is missing. If the file is a link (ELOOP), its target is checked and
 * read.
 */
async function readFile(grants: PathGrants, path: string): Promise<Buffer | undefined> {
  const read = async (target: string, whole: boolean): Promise<Buffer | undefined> => {
    const held = await holdPath(grants, { kind: "read", path: target }, whole);
    return held && (await withHeldPath(held, () => readHeld(held, path)));
  };
  try {
    return readInMemoryFile(grants, path) ?? (await read(path, false));
  } catch (error) {
    if (hasVanished(path, error)) return undefined;
    if (!(error instanceof AgentError) || error.systemCode !== "ELOOP") throw error;
    return await throughLink(grants, { kind: "read", path }, (target) => read(target, true));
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
    const held = (await holdPath(grants, { kind: "write", path }, whole)) ?? noDirectory(action, path);
    await withHeldPath(held, perform);
  } catch (error) {
    throw error instanceof PluginError ? error : fileError(action, path, error);
  }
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
    if (!(await isLink(held))) return await write(held);
    const target = await linkTarget(grants, { kind: "write", path }, held);
    await withWritablePath(grants, "write", target, true, writeTarget);
  });
}

/**
 * The most series per call, because a transport's call never ends. Beyond this, the one with the oldest write is
 * forgotten.
 */
const MAX_SERIES = 1024;

async function identityOf({ file }: HeldPath): Promise<string | undefined> {
  return (await fileCall("lstat", file).catch(ifMissing))?.identity;
}

/**
 * Checks that a series of writes, such as those of one stream, still goes to the same file. No file is held open
 * between them, so a rename would otherwise split the series unnoticed.
 */
class WriteSeries {
  readonly #identities = new Map<string, string | undefined>();

  /** Runs `write`, unless the file is no longer that of the previous write of the series. */
  async add(series: string, held: HeldPath, path: string, write: () => Promise<void>): Promise<void> {
    const isFirst = !this.#identities.has(series);
    const previous = this.#identities.get(series);
    if (!isFirst && previous !== (await identityOf(held)))
      throw new AgentError(
        "unimplemented",
        `${path} was renamed, replaced or removed between two writes. Writing on to the earlier file is not available to plugins. End the stream first.`,
      );

    await write();
    const identity = isFirst ? await identityOf(held) : previous;

    setBounded(this.#identities, series, identity, MAX_SERIES);
  }
}

async function writeFile(
  grants: PathGrants,
  allSeries: WriteSeries,
  path: string,
  bytes: Uint8Array,
  options: WriteOptions = {},
): Promise<void> {
  const mode = checkMode(options.mode ?? FILE_MODE, path);
  const writeHeld = async (held: HeldPath): Promise<void> => {
    if (bytes.length > FILE_LIMIT_BYTES) throw tooLarge(path);
    if (options.exclusive === true) await fileCall("create", held.file, bytes, mode);
    else if (options.append === true) await appendFile(held, path, bytes, mode);
    else if (options.preserve === true) await overwriteFile(held, path, bytes, mode);
    else await replaceFile(held, path, bytes, mode);
    if (options.flush === true) await flushFile(held, path);
  };
  const { series } = options;
  const write = (held: HeldPath): Promise<void> =>
    series === undefined ? writeHeld(held) : allSeries.add(series, held, path, () => writeHeld(held));

  if (options.preserve === true && options.exclusive !== true) await writeThroughLink(grants, path, write);
  else await withWritablePath(grants, "write", path, true, write);
}

export function tooLarge(path: string): AgentError {
  return new AgentError("generic", `More than ${FILE_LIMIT_BYTES} bytes for ${path}; nothing was written.`, {
    systemCode: "EFBIG",
  });
}

/**
 * Renames a regular file. Other types are refused: a directory would move files that are not granted, and a link could
 * move to where links are followed.
 */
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

/** Changes the mode or the owner of a file. Both decide who has access, so the same rules hold for them. */
async function changeAccess(
  grants: PathGrants,
  action: string,
  path: string,
  change: (name: string) => Promise<void>,
): Promise<void> {
  const changeHeld = (held: HeldPath): Promise<void> =>
    withPinnedFile(held, async (name, status) => {
      // Whoever has access to a directory can replace what is in it.
      if (status.type === "directory") grants.check({ kind: "write", path: held.granted, scope: "tree" });
      else checkRegular(status, path);
      checkChangeable(status, path);
      await change(name);
    });
  await throughLink(grants, { kind: "write", path }, (target) =>
    withWritablePath(grants, action, target, true, changeHeld),
  );
}

async function changeMode(grants: PathGrants, path: string, mode: number): Promise<void> {
  checkMode(mode, path);
  await changeAccess(grants, "change the mode of", path, (name) => fileCall("chmod", name, mode));
}

async function changeOwner(grants: PathGrants, path: string, { user, group }: FileOwner): Promise<void> {
  const unknown = (what: string): never => {
    throw new AgentError("not-installed", `This node has no ${what}, so the owner of ${path} was not changed.`, {
      systemCode: "EINVAL",
    });
  };

  await changeAccess(grants, "change the owner of", path, (name) => {
    const uid = typeof user === "string" ? (findAccount(user)?.uid ?? unknown(`user ${JSON.stringify(user)}`)) : user;
    const gid = typeof group === "string" ? (findGroupId(group) ?? unknown(`group ${JSON.stringify(group)}`)) : group;
    return fileCall("chown", name, uid ?? UNCHANGED_ID, gid ?? UNCHANGED_ID);
  });
}

export function grantedFiles(grants: PathGrants): Omit<FileReader & FileWriter, keyof SystemCalls> {
  const allSeries = new WriteSeries();
  return {
    readText: async (path) => (await readFile(grants, path))?.toString("utf8"),
    async readBytes(path) {
      const bytes = await readFile(grants, path);
      // The bytes are copied, because the rest of their buffer is uninitialised memory.
      return bytes && new Uint8Array(bytes);
    },
    list: (path) => listDirectory(grants, path),
    stat: (path, options) => statPath(grants, path, options?.followLinks ?? true),
    writeText: (path, text, options) => writeFile(grants, allSeries, path, Buffer.from(text), options),
    writeBytes: (path, bytes, options) => writeFile(grants, allSeries, path, bytes, options),
    remove: (path) => removePath(grants, path, "unlink"),
    makeDirectory: (path, options) => makeDirectory(grants, path, options),
    removeDirectory: (path) => removePath(grants, path, "rmdir"),
    rename: (from, to) => renameFile(grants, from, to),
    chmod: (path, mode) => changeMode(grants, path, mode),
    chown: (path, owner) => changeOwner(grants, path, owner),
    removeExisting: (path, type) =>
      withWritablePath(grants, "remove", path, false, ({ file }) =>
        fileCall(type === "file" ? "unlink" : "rmdir", file),
      ),
  };
}
