// The functions of `ctx.fs` that stand for single system calls or simple tools, such as `status`, `move` and
// `copyTree`. They can run as another user. Unlike in files.ts, a path is checked against the permissions only as it is
// written, like the argument of a program.

import { constants } from "node:fs";
import { AgentError } from "../../../../sdk/errors.ts";
import { checkMode, DIRECTORY_MODE } from "../../../../sdk/grants/modes.ts";
import { absolutePath, hasTwoPaths, systemCallRequests, verbOf } from "../../../../sdk/grants/requests.ts";
import type {
  ByteRange,
  DirectoryOptions,
  SystemCallOptions,
  SystemCalls,
  SystemChanges,
} from "../../../../sdk/mod.ts";
import { systemCode } from "../../../os/errors.ts";
import { serviceChange } from "../../../os/files/change-helpers.ts";
import { accountOf, type Caller, probeWrites, serviceCall } from "../../../os/files/service-helpers.ts";
import type { Grants } from "../grants.ts";
import { FILE_LIMIT_BYTES, tooLarge } from "./files.ts";
import { fileError, ifMissing } from "./paths.ts";

const ACCESS_MODES = { read: constants.R_OK, write: constants.W_OK };
/** The errors with which access(2) says no. */
const REFUSALS = ["EACCES", "EPERM", "EROFS", "ETXTBSY", "ENOENT", "ENOTDIR", "ELOOP"];

function checkRange({ position, length }: ByteRange): void {
  if (Number.isSafeInteger(position) && Number.isInteger(length) && length >= 0 && length <= FILE_LIMIT_BYTES) return;
  const rule = `A range has a whole position, and a length of up to ${FILE_LIMIT_BYTES} bytes`;
  throw new AgentError("arguments", `${rule}, not ${position} and ${length}.`, { systemCode: "EINVAL" });
}

function ifRefused(error: unknown): false {
  if (REFUSALS.includes(systemCode(error))) return false;
  throw error;
}

/** Checks the grants, and converts the errors of `perform`. */
type Checked = <Result>(
  name: keyof SystemCalls,
  paths: readonly string[],
  options: Pick<DirectoryOptions, "user" | "timeoutMs" | "owner"> | undefined,
  perform: (caller: Caller, ...paths: [string, ...string[]]) => Promise<Result>,
) => Promise<Result>;

function grantedChanges(checked: Checked): SystemChanges {
  const ofPath =
    (name: "createFile" | "removeEmptyDirectory" | "removeTree") => (path: string, options?: SystemCallOptions) =>
      checked(name, [path], options, (caller, file) => serviceChange(caller, [file], name, file));
  const ofPair =
    (name: "move" | "hardLink" | "symbolicLink" | "copyFile" | "copyTree") =>
    (from: string, to: string, options?: SystemCallOptions) =>
      checked(name, [from, to], options, (caller, source, target = "") =>
        serviceChange(caller, [source, target], name, source, target),
      );

  return {
    createFile: ofPath("createFile"),
    removeEmptyDirectory: ofPath("removeEmptyDirectory"),
    removeTree: ofPath("removeTree"),
    move: ofPair("move"),
    hardLink: ofPair("hardLink"),
    symbolicLink: ofPair("symbolicLink"),
    copyFile: ofPair("copyFile"),
    copyTree: ofPair("copyTree"),
    unlink: (path, options) =>
      checked("unlink", [path], options, (caller, file) => serviceChange(caller, [file], "removeFile", file)),
    overwrite: (path, text, options) =>
      checked("overwrite", [path], options, async (caller, file) => {
        if (Buffer.byteLength(text) > FILE_LIMIT_BYTES) throw tooLarge(file);
        await serviceChange(caller, [file], "overwrite", file, text);
      }),
    createDirectory: (path, { mode = DIRECTORY_MODE, ...options } = {}) =>
      checked("createDirectory", [path], options, async (caller, file) => {
        const uid = options.owner === undefined ? undefined : accountOf(options.owner).uid;
        await serviceChange(caller, [file], "createDirectory", file, checkMode(mode, file), uid);
      }),
    changeMode: (path, { add = 0, remove = 0, ...options }) =>
      checked("changeMode", [path], options, async (caller, file) => {
        await serviceChange(caller, [file], "changeMode", file, checkMode(add, file), checkMode(remove, file));
      }),
  };
}

export function grantedSystemCalls(grants: Grants, signal: AbortSignal): SystemCalls {
  const checked: Checked = async (name, paths, { user, timeoutMs, owner } = {}, perform) => {
    for (const request of systemCallRequests(name, paths, user, owner)) grants.check(request);

    const [first = "", ...others] = paths.map(absolutePath);
    return await perform({ user, timeoutMs, signal }, first, ...others).catch((error: unknown) => {
      signal.throwIfAborted();
      throw fileError(verbOf(name), paths.join(hasTwoPaths(name) ? " to " : ", "), error);
    });
  };

  return {
    ...grantedChanges(checked),
    status: (path, { followLinks = true, cached = false, ...options } = {}) =>
      checked("status", [path], options, (caller, file) =>
        serviceCall(caller, "inodeStatus", file, followLinks, cached).catch(ifMissing),
      ),
    freeBytes: (path, options) =>
      checked("freeBytes", [path], options, (caller, file) => serviceCall(caller, "freeBytes", file)),
    canAccess: (path, access, options) =>
      checked("canAccess", [path], options, (caller, file) =>
        serviceCall(caller, "checkAccess", file, ACCESS_MODES[access]).then(() => true, ifRefused),
      ),
    realPath: (path, options) =>
      checked("realPath", [path], options, (caller, file) => serviceCall(caller, "resolveLinks", file)),
    listNames: (path, options) =>
      checked("listNames", [path], options, (caller, file) => serviceCall(caller, "listNames", file).catch(ifMissing)),
    treeSize: (path, options) =>
      checked("treeSize", [path], options, (caller, file) => serviceCall(caller, "treeSize", file).catch(ifMissing)),
    readRange: (path, range, options) =>
      checked("readRange", [path], options, async (caller, file) => {
        checkRange(range);
        const bytes = await serviceCall(caller, "readPart", file, range).catch(ifMissing);
        return bytes && new Uint8Array(bytes);
      }),
    flush: (path, options) =>
      checked("flush", [path], options, (caller, file) => serviceCall(caller, "flushPath", file)),
    probeWrites: async (paths, options) =>
      paths.length === 0
        ? []
        : await checked("probeWrites", paths, options, (caller, ...files) => probeWrites(caller, files)),
  };
}
