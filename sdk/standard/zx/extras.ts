// The libraries that zx includes. The bundler leaves this file out unless one of its exports is used.

import { resolve } from "node:path";
import { glob as zxGlob } from "zx";
import { lstat } from "../node/fs-promises.ts";
import { currentSettings } from "./settings.ts";

export { dotenv, fs, minimist, parseArgv, VERSION, version, versions, YAML } from "zx";

/**
 * A listing hides the files that may not be read, so an empty result could be a denial. A pattern with no other syntax than `*` is itself
 * a path that it matches: the host is asked about that one.
 */
async function confirmGranted(pattern: string, directory: string): Promise<void> {
  if (/[!?()[\]{}\\]/.test(pattern)) return;
  await lstat(resolve(directory, pattern)).catch((error: unknown) => {
    if (error instanceof Error && "code" in error && error.code === "EACCES") throw error;
  });
}

/** Relative patterns start from the directory of `cd`. */
export const glob = new Proxy(zxGlob, {
  async apply(target, _this, [patterns, options]) {
    const cwd = options?.cwd ?? currentSettings().cwd ?? "/";
    const found = await target(patterns, { ...options, cwd });
    const directory = cwd instanceof URL ? decodeURIComponent(cwd.pathname) : cwd;
    if (found.length === 0) for (const pattern of [patterns].flat()) await confirmGranted(pattern, directory);
    return found;
  },
});
