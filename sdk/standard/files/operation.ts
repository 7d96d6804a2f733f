// Runs an operation of `node:fs` on `ctx.fs`. A denial is EACCES and does not fail the call: libraries probe for files
// that they can do without.

import { Buffer } from "node:buffer";
import { resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { AgentError, type FileReader, type FileWriter } from "../../mod.ts";
import { currentCall } from "../call.ts";
import { systemError, toSystemError, unsupported } from "../errors.ts";
import { homedir } from "../node/os.ts";

export type PathLike = string | URL | Uint8Array;
export type Files = FileReader & FileWriter;

/** The path as the caller wrote it, before normalization. */
function spellingOf(path: PathLike): string {
  if (typeof path === "string") return path;
  if (path instanceof URL) return fileURLToPath(path);
  if (path instanceof Uint8Array) return Buffer.from(path).toString();
  throw systemError("ERR_INVALID_ARG_TYPE", `A path must be a string, a Buffer or a URL, not ${typeof path}.`);
}

export function toPath(path: PathLike): string {
  return resolve("/", spellingOf(path));
}

/** Matches `..` after a name, which may be a link or missing, or `.` after the last name. */
const DOTS_AFTER_NAME = /(?:^|\/)(?!\.\.?\/)[^/]+\/(?:\.?\/)*(?:\.\.(?:\/|$)|\.\/*$)/;
/** The calls that work only on directories, so a final slash changes nothing. */
const DIRECTORY_CALLS = ["scandir", "mkdir", "rmdir"];
/** The calls that do not work on directories here, so a final slash is unsupported. */
const FILE_CALLS = ["open", "unlink", "rename"];

const finalSlashError = (): Error => unsupported("A final slash after a file or link", "Remove the slash.");

async function requireDirectory(files: Files, syscall: string, spelling: string): Promise<void> {
  const status = await files.stat(toPath(spelling), { followLinks: syscall !== "rm" && syscall !== "lstat" });
  if (status === undefined || status.type === "directory") return;
  if (status.type === "symlink") throw finalSlashError();
  throw new AgentError("generic", `${spelling} is not a directory.`, { systemCode: "ENOTDIR" });
}

/**
 * Checks the spelling of a path, and then runs the operation. Paths are normalized as text for the permission check,
 * but the kernel may read `link/..` or `file/` differently, so such spellings are refused or verified.
 *
 * Where possible, the operation starts synchronously: the conformance kit reads the stack to tell a library's request
 * from the plugin's.
 */
export function afterSpellingCheck<Result>(
  files: Files,
  syscall: string,
  given: PathLike,
  operation: () => Promise<Result>,
): Promise<Result> {
  const spelling = spellingOf(given);
  if (DOTS_AFTER_NAME.test(spelling))
    throw unsupported("A path with .. or a final . after a name", "Normalize it with path.resolve.");
  if (!/[^/]\/+$/.test(spelling) || DIRECTORY_CALLS.includes(syscall)) return operation();

  if (FILE_CALLS.includes(syscall)) throw finalSlashError();
  return requireDirectory(files, syscall, spelling).then(operation);
}

export function codeOf(error: unknown): unknown {
  return error instanceof Error && "code" in error ? error.code : undefined;
}

/**
 * Whether the path counts as missing without asking the host: the empty path, and the home directory, which a plugin
 * does not have. Libraries probe it for their settings, and each probe would be reported as a denial.
 */
export function isAlwaysMissing(path: string): boolean {
  return path === "" || `${path}/`.startsWith(`${homedir()}/`);
}

/** Runs one operation, with errors as Node reports them. An `undefined` result is a missing file. */
export async function perform<Result>(
  syscall: string,
  given: PathLike,
  operation: (files: Files, path: string) => Promise<Result | undefined>,
  details: object = {},
): Promise<Result> {
  // An empty path would resolve to the root directory.
  const path = given === "" ? given : toPath(given);
  let result: Result | undefined;
  try {
    if (!isAlwaysMissing(path)) {
      const files = currentCall("node:fs").context.fs;
      result = await afterSpellingCheck(files, syscall, given, () => operation(files, path));
    }
  } catch (error) {
    throw toSystemError(error, { syscall, path, ...details });
  }
  if (result !== undefined) return result;
  throw systemError("ENOENT", `ENOENT: no such file or directory, ${syscall} '${path}'`, { syscall, path, ...details });
}

/** An operation without a result. */
export async function change(
  syscall: string,
  path: PathLike,
  operation: (files: Files, path: string) => Promise<void>,
  details: object = {},
): Promise<void> {
  await perform(syscall, path, (files, absolute) => operation(files, absolute).then(() => true), details);
}
