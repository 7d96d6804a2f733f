// Directory and metadata operations of `ctx.fs`. `holdPath` (paths.ts) checks a path against the plugin's permissions,
// and keeps its directory open, so that it cannot be replaced by a link meanwhile. Its last argument says whether a
// final link that the permission names is followed.

import { dirname, join } from "node:path";
import { AgentError } from "../../../../sdk/errors.ts";
import { checkMode, DIRECTORY_MODE } from "../../../../sdk/grants/modes.ts";
import type { DirectoryEntry, FileStatus, FileType } from "../../../../sdk/mod.ts";
import { pacer } from "../../../os/concurrency.ts";
import { systemCode } from "../../../os/errors.ts";
import { fileCall } from "../../../os/files/resource-files.ts";
import { PluginError } from "../../plugin-error.ts";
import type { PathGrants } from "../grants.ts";
import {
  checkedRequest,
  fileError,
  type HeldPath,
  holdPath,
  ifMissing,
  noDirectory,
  throughLink,
  withHeldPath,
  withPinnedFile,
} from "./paths.ts";

/** The most entries that a listing returns. Each is matched against the grants on the node's main thread. */
const MAXIMUM_ENTRIES = 10_000;
/** The most entries that are read, including those that the grants hide. */
const MAXIMUM_READ_ENTRIES = 100_000;

/**
 * Resolves to the result of `work`, or to undefined for a missing file. Any other failure is an AgentError or a denial.
 */
async function unlessMissing<Result>(action: string, path: string, work: Promise<Result>): Promise<Result | undefined> {
  try {
    return await work.catch(ifMissing);
  } catch (error) {
    throw error instanceof PluginError ? error : fileError(action, path, error);
  }
}

/** Whether the plugin may see an entry: if it may read it, or if the entry leads to something that it may read. */
function isVisible(grants: PathGrants, path: string, type: FileType): boolean {
  const mayLead = type === "directory" || type === "symlink";
  return grants.allows(mayLead ? { kind: "read", path, scope: "visible" } : { kind: "read", path });
}

export function listDirectory(grants: PathGrants, path: string): Promise<DirectoryEntry[] | undefined> {
  return throughLink(grants, { kind: "read", path, scope: "content" }, (target) => listEntries(grants, target));
}

async function listEntries(grants: PathGrants, path: string): Promise<DirectoryEntry[] | undefined> {
  const list = async (directory: string, granted: string): Promise<DirectoryEntry[]> => {
    const all = await fileCall("list", directory, MAXIMUM_READ_ENTRIES);
    const entries: DirectoryEntry[] = [];
    const pace = pacer();
    for (const entry of all) {
      await pace();
      if (isVisible(grants, join(granted, entry.name), entry.type)) entries.push(entry);
      if (entries.length > MAXIMUM_ENTRIES || all.length === MAXIMUM_READ_ENTRIES)
        throw new AgentError("generic", `${path} has more than ${MAXIMUM_ENTRIES} entries.`, { systemCode: "EFBIG" });
    }
    return entries.sort((a, b) => (a.name < b.name ? -1 : 1));
  };
  const listHeld = (held: HeldPath) => withPinnedFile(held, (name) => list(name, held.granted));

  const held = await holdPath(grants, { kind: "read", path, scope: "content" }, true);
  return held && (await withHeldPath(held, () => unlessMissing("list", path, listHeld(held))));
}

export async function statPath(
  grants: PathGrants,
  path: string,
  followLinks: boolean,
): Promise<FileStatus | undefined> {
  const inspect = async ({ file, granted }: HeldPath): Promise<FileStatus | undefined> => {
    const status = await fileCall("describe", file);
    // The target of a link that the grant does not name needs its own grant.
    if (followLinks && status.type === "symlink")
      return await statPath(grants, await fileCall("realpath", file), false);
    const { type, size: sizeBytes, mode, uid, gid, mtimeMs: modifiedAtMs, details } = status;
    if (!isVisible(grants, granted, type)) grants.check({ kind: "read", path: granted });
    return { type, sizeBytes, mode, uid, gid, modifiedAtMs, details };
  };

  const held = await holdPath(grants, { kind: "read", path, scope: "visible" }, followLinks);
  return held && (await withHeldPath(held, () => unlessMissing("examine", path, inspect(held))));
}

/** The directories above a path that do not exist, from the top. */
async function missingParents(path: string): Promise<string[]> {
  const parent = dirname(path);
  const isMissing = await fileCall("stat", parent).then(
    () => false,
    (error: unknown) => systemCode(error) === "ENOENT",
  );
  return isMissing ? [...(await missingParents(parent)), parent] : [];
}

export async function makeDirectory(
  grants: PathGrants,
  path: string,
  { mode = DIRECTORY_MODE, recursive = false }: { readonly mode?: number; readonly recursive?: boolean } = {},
): Promise<void> {
  checkMode(mode, path);
  const parents = recursive ? await missingParents(checkedRequest(grants, { kind: "write", path }).path) : [];
  // Nothing is created unless all of it is granted.
  for (const parent of parents) grants.check({ kind: "write", path: parent });

  const make = async (held: HeldPath): Promise<void> => {
    try {
      await fileCall("mkdir", held.file, DIRECTORY_MODE);
    } catch (error) {
      if (recursive && systemCode(error) === "EEXIST" && (await fileCall("lstat", held.file)).type === "directory")
        return;
      throw error;
    }

    // The mode does not depend on the umask. The setgid bit that a directory inherits stays.
    await withPinnedFile(held, async (name, status) => {
      if (status.type === "directory" && status.uid === process.geteuid?.())
        await fileCall("chmod", name, (status.mode & 0o2000) | mode);
    });
  };

  for (const one of [...parents, path]) {
    const held = (await holdPath(grants, { kind: "write", path: one }, true)) ?? noDirectory("make the directory", one);
    const fail = (error: unknown) => Promise.reject(fileError("make the directory", one, error));
    await withHeldPath(held, () => make(held).catch(fail));
  }
}

/** Removes a file or an empty directory. A missing one is no error. */
export async function removePath(grants: PathGrants, path: string, call: "unlink" | "rmdir"): Promise<void> {
  const held = await holdPath(grants, { kind: "write", path });
  if (held !== undefined) await withHeldPath(held, ({ file }) => unlessMissing("remove", path, fileCall(call, file)));
}
