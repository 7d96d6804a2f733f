// The system calls of `ctx.fs`. A path is checked as it is written, like the argument of a program.

import { constants } from "node:fs";
import { AgentError } from "../../../../sdk/errors.ts";
import { absolutePath, systemCallRequests } from "../../../../sdk/grants/requests.ts";
import type { ByteRange, SystemCallOptions, SystemCalls } from "../../../../sdk/mod.ts";
import { systemCode } from "../../../os/errors.ts";
import { type Caller, probeWrites, serviceCall } from "../../../os/files/service-helpers.ts";
import type { Grants } from "../grants.ts";
import { FILE_LIMIT_BYTES } from "./files.ts";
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

export function grantedSystemCalls(grants: Grants, signal: AbortSignal): SystemCalls {
  const checked = async <Result>(
    name: keyof SystemCalls,
    paths: readonly string[],
    { user, timeoutMs }: SystemCallOptions = {},
    perform: (caller: Caller, ...paths: [string, ...string[]]) => Promise<Result>,
  ): Promise<Result> => {
    for (const request of systemCallRequests(name, paths, user)) grants.check(request);

    const [first = "", ...others] = paths.map(absolutePath);
    return await perform({ user, timeoutMs, signal }, first, ...others).catch((error: unknown) => {
      signal.throwIfAborted();
      const verb = name === "readRange" ? "read" : name === "flush" ? "flush" : "examine";
      throw fileError(verb, paths.join(", "), error);
    });
  };

  return {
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
