// Checks a plugin's paths against its grants, first as written, and again after resolving symbolic links. So a link in
// a granted directory opens nothing else, even in a race.
//
// Only links in the literal part of a grant, before its first wildcard, need no second grant: /var/run/x means /run/x.
//
// A grant is a path pattern that the plugin is permitted (../grants.ts). A link is "trusted" if root or the node's user
// owns it (links.ts).

import { constants } from "node:fs";
import { basename, dirname, join } from "node:path";
import { AgentError } from "../../../../sdk/errors.ts";
import { normalizePath } from "../../../../sdk/grants/normalize.ts";
import { absolutePath, type PathRequest } from "../../../../sdk/grants/requests.ts";
import { systemCode } from "../../../os/errors.ts";
import type { FileFacts } from "../../../os/files/calls.ts";
import { fileCall, type OpenFile, openFile } from "../../../os/files/resource-files.ts";
import { PluginError } from "../../plugin-error.ts";
import type { PathGrants } from "../grants.ts";
import { followTrustedLinks } from "./links.ts";

const IS_LINUX = process.platform === "linux";

/** Converts a file system error to an AgentError. `action` is a verb for its message. */
export function fileError(action: string, path: string, error: unknown): AgentError {
  if (error instanceof AgentError) return error;
  const code = systemCode(error);
  const kind = code === "EACCES" || code === "EPERM" || code === "EROFS" ? "privileges" : "generic";
  const advice = code === "ENOENT" ? "it does not exist" : "check the path and its permissions";
  const text = `Cannot ${action} ${path} (${code || String(error)}): ${advice}.`;
  return new AgentError(kind, text, { cause: error, systemCode: code || undefined });
}

export function noDirectory(action: string, path: string): never {
  throw new AgentError("generic", `Cannot ${action} ${path}: its directory does not exist.`, { systemCode: "ENOENT" });
}

/** For `catch`: a missing file is undefined. */
export function ifMissing(error: unknown): undefined {
  if (systemCode(error) === "ENOENT") return undefined;
  throw error;
}

/** setuid, setgid and sticky. */
const SPECIAL_BITS = 0o7000;

export function checkRegular(status: FileFacts, path: string): void {
  if (status.type === "file") return;
  throw new AgentError("generic", `${path} is not a regular file.`, {
    systemCode: status.type === "directory" ? "EISDIR" : "EINVAL",
  });
}

/**
 * Throws for a file that a plugin must not change: one with a special bit, because root's append keeps setuid, or one
 * with several hard links, because another link may be outside the grant.
 */
export function checkChangeable(status: FileFacts, path: string): void {
  const refuse = (why: string): never => {
    throw new AgentError("privileges", `${path} was not changed, because it has ${why}.`, { systemCode: "EPERM" });
  };
  if ((status.mode & SPECIAL_BITS) !== 0) refuse("the setuid, setgid or sticky bit");
  if (status.type === "file" && status.nlink > 1) refuse("more than one hard link");
}

/** Opens a file or directory only as a reference to it, which needs no read permission and has no side effect. */
export const O_PATH = IS_LINUX ? 0o10000000 : 0;

/** A checked path whose directory is held open. */
export interface HeldPath {
  /** A path through the open directory, unaffected by later renames. */
  readonly file: string;
  readonly directory: string;
  readonly name: string;
  /** The path with directory links resolved. */
  readonly real: string;
  /** The path that the grants apply to: as written, unless a link that they do not name leads elsewhere. */
  readonly granted: string;
  release(): Promise<void>;
}

/** Normalizes and checks a request. Throws AgentError, or PluginError as the grants do. */
export function checkedRequest(grants: PathGrants, request: PathRequest): PathRequest {
  const plain = { ...request, path: absolutePath(request.path) };
  grants.check(plain);
  return plain;
}

/**
 * The path that the grant is meant to allow: the trusted links in the grant's literal part are resolved, and the rest
 * stays as written. If the grant names the whole path, a link in its last component is resolved only with `whole`.
 */
export async function intendedPath(grants: PathGrants, request: PathRequest, whole: boolean): Promise<string> {
  const { path } = request;
  const written = grants.literalPrefix(request);
  const part = whole || written !== path ? written : dirname(path);
  return join(await followTrustedLinks(part), path.slice(part.length));
}

/**
 * Opens a path's directory and checks its real location. Later operations go through the descriptor, so swapping the
 * directory for a link has no effect. Undefined if the directory is missing. With `whole`, a trusted link in the last
 * component is followed if the grant names it literally. Without, the operation concerns the link itself.
 */
export async function holdPath(grants: PathGrants, request: PathRequest, whole = false): Promise<HeldPath | undefined> {
  const { path } = request;
  const action = request.kind === "unix" ? "connect to" : request.kind;
  const checked = checkedRequest(grants, request);
  const plain = whole ? await intendedPath(grants, checked, true) : checked.path;
  const name = basename(plain);

  let directory: OpenFile;
  try {
    directory = await openFile(dirname(plain), constants.O_RDONLY | constants.O_DIRECTORY | O_PATH);
  } catch (error) {
    if (systemCode(error) === "ENOENT") return undefined;
    throw fileError(action, path, error);
  }

  try {
    const below = directory.path;
    const real = IS_LINUX ? await fileCall("readlink", below) : await fileCall("realpath", dirname(plain));
    const there = join(real, name);
    // A link that the grant does not name has led to another place, which needs a grant of its own.
    const isElsewhere = there !== plain && there !== (await intendedPath(grants, checked, whole));
    if (isElsewhere) grants.check({ ...request, path: there });

    const held = IS_LINUX ? below : real;
    return {
      file: `${held}/${name || "."}`,
      directory: held,
      name,
      real: there,
      granted: isElsewhere ? there : checked.path,
      release: () => directory.close(),
    };
  } catch (error) {
    await directory.close();
    throw error instanceof PluginError ? error : fileError(action, path, error);
  }
}

/** Runs `perform` and releases the directory. */
export async function withHeldPath<Result>(held: HeldPath, perform: (held: HeldPath) => Promise<Result>) {
  try {
    return await perform(held);
  } finally {
    await held.release();
  }
}

/** Spells a link's target as the grant does, so that it matches: under a grant for /var/run/*, /run/x is /var/run/x. */
export async function grantedSpelling(grants: PathGrants, request: PathRequest, target: string): Promise<string> {
  const written = grants.literalPrefix(request);
  const base = await followTrustedLinks(written);
  return target.startsWith(`${base}/`) ? written + target.slice(base.length) : target;
}

/** The target of a trusted link. */
export async function linkTarget(grants: PathGrants, request: PathRequest, held: HeldPath): Promise<string> {
  return await grantedSpelling(grants, { ...request, path: held.granted }, await followTrustedLinks(held.real));
}

/**
 * Repeats an operation that has met a final link, on the link's target. `perform` checks that path against the grants
 * like any other.
 */
export async function throughLink<Result>(
  grants: PathGrants,
  request: PathRequest,
  perform: (path: string) => Promise<Result>,
): Promise<Result> {
  try {
    return await perform(request.path);
  } catch (error) {
    if (!(error instanceof AgentError) || error.systemCode !== "ELOOP") throw error;
    const held = await holdPath(grants, request, true);
    const target = held && (await withHeldPath(held, (link) => linkTarget(grants, request, link)));
    return await perform(target ?? request.path);
  }
}

/** Checks a path that other code will open, as written and as resolved. Returns the resolved path. */
export async function checkPath(grants: PathGrants, kind: "read" | "write", path: string): Promise<string> {
  const held = await holdPath(grants, { kind, path });
  if (held === undefined) return path;

  return await withHeldPath(held, async () => {
    const target = await targetOf(held).catch((error: unknown) => {
      throw fileError(kind, path, error);
    });
    const plain = normalizePath(path);
    if (target !== plain && target !== (await intendedPath(grants, { kind, path: plain }, true)))
      grants.check({ kind, path: target });
    return target;
  });
}

/** The real path of a held file. The file need not exist yet, but a dangling link is an error. */
async function targetOf({ file, directory, name }: HeldPath): Promise<string> {
  const there = await fileCall("lstat", file).catch(ifMissing);
  return there === undefined ? join(await fileCall("realpath", directory), name) : await fileCall("realpath", file);
}

/**
 * Gives `perform` a name that stays with the inspected file through renames. The file is not opened, since opening a
 * device or FIFO has side effects. Rejects with the system's error, and ELOOP for a symbolic link.
 */
export async function withPinnedFile<Result>(
  { file }: HeldPath,
  perform: (name: string, status: FileFacts) => Promise<Result>,
): Promise<Result> {
  const handle = IS_LINUX ? await openFile(file, O_PATH | constants.O_NOFOLLOW) : undefined;
  try {
    const status = await (handle === undefined ? fileCall("lstat", file) : fileCall("stat", handle.path));
    if (status.type === "symlink") throw Object.assign(new Error("a symbolic link"), { code: "ELOOP" });
    return await perform(handle?.path ?? file, status);
  } finally {
    await handle?.close();
  }
}
