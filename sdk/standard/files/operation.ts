// Runs an operation of `node:fs` on `ctx.fs`. A denial is EACCES and does not fail the call: libraries probe for files that they can do without.

import { Buffer } from "node:buffer";
import { resolve } from "node:path";
import { fileURLToPath } from "node:url";
import type { FileReader, FileWriter } from "../../mod.ts";
import { currentCall } from "../call.ts";
import { systemError, toSystemError } from "../errors.ts";
import { homedir } from "../node/os.ts";

export type PathLike = string | URL | Uint8Array;
export type Files = FileReader & FileWriter;

export function toPath(path: PathLike): string {
  if (typeof path === "string") return resolve("/", path);
  if (path instanceof URL) return fileURLToPath(path);
  if (path instanceof Uint8Array) return resolve("/", Buffer.from(path).toString());
  throw systemError("ERR_INVALID_ARG_TYPE", `A path must be a string, a Buffer or a URL, not ${typeof path}.`);
}

export function codeOf(error: unknown): unknown {
  return error instanceof Error && "code" in error ? error.code : undefined;
}

/** Libraries probe the home directory for their settings. A plugin has none, and each probe would be reported as a denial. */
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
    if (!isAlwaysMissing(path)) result = await operation(currentCall("node:fs").context.fs, path);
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
