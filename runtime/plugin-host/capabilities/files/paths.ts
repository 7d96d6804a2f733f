// Paths of plugins. A path is checked as it is written and, when it leads through symbolic links, once more as what it
// really is, so that a link in a granted folder opens nothing else, even when it becomes one in between. Links in what the operator or the
// manifest has written out are followed: who writes /var/run/x means /run/x.

import { constants, type Stats } from "node:fs";
import { type FileHandle, lstat, open, readlink, realpath } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { AgentError } from "../../../../sdk/errors.ts";
import { absolutePath, type PathRequest } from "../../../../sdk/grants/requests.ts";
import { plainPath } from "../../../../sdk/grants/spellings.ts";
import { systemCode } from "../../../os/errors.ts";
import { PluginError } from "../../plugin-error.ts";
import type { PathGrants } from "../grants.ts";
import { followed } from "./links.ts";

const IS_LINUX = process.platform === "linux";

/** A failure of the file system as an AgentError. `action`: a verb. */
export function problem(action: string, path: string, error: unknown): AgentError {
  if (error instanceof AgentError) return error;
  const code = systemCode(error);
  const kind = code === "EACCES" || code === "EPERM" || code === "EROFS" ? "privileges" : "generic";
  return new AgentError(
    kind,
    `Cannot ${action} ${path} (${code || String(error)}): check the path and its permissions.`,
    {
      cause: error,
      systemCode: code || undefined,
    },
  );
}

/** Throws where the directory of a path is missing. */
export function noDirectory(action: string, path: string): never {
  throw new AgentError("generic", `Cannot ${action} ${path}: its folder does not exist.`, { systemCode: "ENOENT" });
}

/** For `catch`: a missing file is undefined. */
export function ifMissing(error: unknown): undefined {
  if (systemCode(error) === "ENOENT") return undefined;
  throw error;
}

/** setuid, setgid and sticky. */
const SPECIAL_BITS = 0o7000;

export function checkRegular(status: Stats, path: string): void {
  if (status.isFile()) return;
  throw new AgentError("generic", `${path} is not a regular file.`, {
    systemCode: status.isDirectory() ? "EISDIR" : "EINVAL",
  });
}

/** Root keeps a file's setuid bit when it appends, and a hard link is also a file outside of the grant. */
export function checkChangeable(status: Stats, path: string): void {
  const refuse = (why: string): never => {
    throw new AgentError("privileges", `${path} was not changed, because it has ${why}.`, { systemCode: "EPERM" });
  };
  if ((status.mode & SPECIAL_BITS) !== 0) refuse("the setuid, setgid or sticky bit");
  if (status.isFile() && status.nlink > 1) refuse("more than one hard link");
}

/** Opens a folder to name what is in it, without the right to read it. */
const O_PATH = IS_LINUX ? 0o10000000 : 0;

/** What a granted path leads to, while its folder is held. */
export interface Held {
  /** The file below the folder that was checked, whatever the path leads to by now. */
  readonly file: string;
  readonly folder: string;
  readonly name: string;
  /** Where the file is, with the links to its folder resolved. */
  readonly real: string;
  /** The path by which the grants judge it: as it was written, unless a link that they do not name leads elsewhere. */
  readonly granted: string;
  release(): Promise<void>;
}

/** The request as it is checked first; throws AgentError, or PluginError as the grants do. */
export function checkedRequest(grants: PathGrants, request: PathRequest): PathRequest {
  const plain = { ...request, path: absolutePath(request.path) };
  grants.check(plain);
  return plain;
}

/** Where a granted path is meant to lead. `whole`: also if the file itself is a link. */
async function meant(grants: PathGrants, request: PathRequest, whole: boolean): Promise<string> {
  const { path } = request;
  const written = grants.writtenOut(request);
  const part = whole || written !== path ? written : dirname(path);
  return join(await followed(part), path.slice(part.length));
}

/**
 * Takes hold of a path's folder and checks what it really is. What is done then is done by way of the open folder: who swaps
 * it for a link in the meantime has swapped something else. Undefined when there is no such folder. `whole`: see `meant`.
 */
export async function hold(grants: PathGrants, request: PathRequest, whole = false): Promise<Held | undefined> {
  const { path } = request;
  const action = request.kind === "unix" ? "connect to" : request.kind;
  const checked = checkedRequest(grants, request);
  const plain = whole ? await meant(grants, checked, true) : checked.path;
  const name = basename(plain);
  let folder: FileHandle;
  try {
    folder = await open(dirname(plain), constants.O_RDONLY | constants.O_DIRECTORY | O_PATH);
  } catch (error) {
    if (systemCode(error) === "ENOENT") return undefined;
    throw problem(action, path, error);
  }
  try {
    const below = `/proc/self/fd/${folder.fd}`;
    const real = IS_LINUX ? await readlink(below) : await realpath(dirname(plain));
    const there = join(real, name);
    const isElsewhere = there !== plain && there !== (await meant(grants, checked, whole));
    if (isElsewhere) grants.check({ ...request, path: there });
    const held = IS_LINUX ? below : real;
    return {
      file: `${held}/${name || "."}`,
      folder: held,
      name,
      real: there,
      granted: isElsewhere ? there : checked.path,
      release: () => folder.close(),
    };
  } catch (error) {
    await folder.close();
    throw error instanceof PluginError ? error : problem(action, path, error);
  }
}

/** Does something with what a granted path leads to; `missing` is the answer where its folder does not exist. */
export async function holding<Result>(
  held: Held | undefined,
  perform: (held: Held) => Promise<Result>,
  missing: () => Result,
): Promise<Result> {
  if (held === undefined) return missing();
  try {
    return await perform(held);
  } finally {
    await held.release();
  }
}

/** Checks a path that somebody else will open, as it is written and as what it is now; what it leads to by way of links. */
export async function checkPath(grants: PathGrants, kind: "read" | "write", path: string): Promise<string> {
  return await holding(
    await hold(grants, { kind, path }),
    async (held) => {
      const target = await targetOf(held).catch((error: unknown) => {
        throw problem(kind, path, error);
      });
      const plain = plainPath(path);
      if (target !== plain && target !== (await meant(grants, { kind, path: plain }, true)))
        grants.check({ kind, path: target });
      return target;
    },
    () => path,
  );
}

/** The file itself, also where there is none yet; a link to nowhere is an error. */
async function targetOf({ file, folder, name }: Held): Promise<string> {
  const there = await lstat(file).catch(ifMissing);
  return there === undefined ? join(await realpath(folder), name) : await realpath(file);
}

/**
 * Works on the very file that was examined: `perform` gets a name that stays with it, whatever is renamed meanwhile. The file is not opened for that,
 * since opening a device or a FIFO has effects. Rejects with the system's error; a symbolic link is ELOOP.
 */
export async function pinned<Result>(
  { file }: Held,
  perform: (name: string, status: Stats) => Promise<Result>,
): Promise<Result> {
  const handle = IS_LINUX ? await open(file, O_PATH | constants.O_NOFOLLOW) : undefined;
  try {
    const status = await (handle?.stat() ?? lstat(file));
    if (status.isSymbolicLink()) throw Object.assign(new Error("a symbolic link"), { code: "ELOOP" });
    return await perform(handle === undefined ? file : `/proc/self/fd/${handle.fd}`, status);
  } finally {
    await handle?.close();
  }
}
