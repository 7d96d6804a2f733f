// Caches the third-party software that is downloaded or unpacked for the packages: Node.js and npm packages.

import { existsSync, mkdirSync, mkdtempSync, renameSync, rmSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

const CACHE = fileURLToPath(new URL("../../node_modules/.cache", import.meta.url));

/**
 * Returns the cached directory of this name. If it is missing, `fill` writes its content, and may use `scratch` for
 * temporary files. The directory appears only when it is complete.
 */
export async function cachedDirectory(
  name: string,
  fill: (directory: string, scratch: string) => Promise<void>,
): Promise<string> {
  const directory = join(CACHE, name);
  if (existsSync(directory)) return directory;

  mkdirSync(CACHE, { recursive: true });
  const scratch = mkdtempSync(`${directory}.`);
  try {
    const unfinished = join(scratch, "unfinished");
    mkdirSync(unfinished);
    await fill(unfinished, scratch);
    // Another build may have finished first.
    if (!existsSync(directory)) renameSync(unfinished, directory);
    return directory;
  } finally {
    rmSync(scratch, { recursive: true, force: true });
  }
}
