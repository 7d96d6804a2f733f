// `unlink`, `rmdir` and `rm` of `node:fs`.

import type { RmOptions } from "node:fs";
import { join } from "node:path";
import { systemError } from "../errors.ts";
import { delay } from "../node/timers.ts";
import { checkOptions } from "../options.ts";
import { change, codeOf, type Files, type PathLike, toPath } from "./operation.ts";
import { REMOVE } from "./options.ts";

/** The errors after which Node's manual promises a retry. */
const TRANSIENT: readonly unknown[] = ["EBUSY", "EMFILE", "ENFILE", "ENOTEMPTY", "EPERM"];
const RETRY_DELAY_MS = 100;

export function unlink(path: PathLike): Promise<void> {
  return change("unlink", path, (files, absolute) => files.removeExisting(absolute, "file"));
}

export function rmdir(path: PathLike, options?: RmOptions): Promise<void> {
  if (options?.recursive === true) return rm(path, { ...options, force: false });
  return change("rmdir", path, (files, absolute) => files.removeExisting(absolute, "directory"));
}

export async function rm(path: PathLike, options: RmOptions = {}): Promise<void> {
  checkOptions("fs.rm", REMOVE, options);
  const { force = false, recursive = false, maxRetries = 0, retryDelay = RETRY_DELAY_MS } = options;

  for (let attempt = 1; ; attempt += 1) {
    try {
      return await change("rm", path, (files, absolute) =>
        recursive ? removeAny(files, absolute) : files.removeExisting(absolute, "file"),
      );
    } catch (error) {
      const code = codeOf(error);
      if (code === "ENOENT" && force) return;
      if (code === "EISDIR") throw isDirectoryError(toPath(path));
      if (!recursive || attempt > maxRetries || !TRANSIENT.includes(code)) throw error;
    }
    await delay(attempt * retryDelay, undefined);
  }
}

function isDirectoryError(path: string): Error {
  return systemError("ERR_FS_EISDIR", `${path} is a directory. Use the option recursive.`, { syscall: "rm", path });
}

async function removeAny(files: Files, path: string): Promise<void> {
  const status = await files.stat(path, { followLinks: false });
  await (status?.type === "directory" ? removeTree(files, path) : files.removeExisting(path, "file"));
}

async function removeTree(files: Files, directory: string): Promise<void> {
  for (const { name, type } of (await files.list(directory)) ?? [])
    await (type === "directory" ? removeTree(files, join(directory, name)) : files.remove(join(directory, name)));
  await files.removeDirectory(directory);
}
