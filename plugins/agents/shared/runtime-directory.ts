// Creates a service's directory below /run. It vanishes at each boot, and the distribution's unit, which makes it, is
// disabled.

import type { SystemCalls } from "systole/sdk";
import { isDirectory } from "./file-queries.ts";
import { parentOf } from "./path-names.ts";

export const RUNTIME_DIRECTORY_PERMISSION = "createDirectory /run/*/**";
const MODE = 0o755;

/** An existing directory stays as it is. Missing parents belong to the node's user. */
export async function createRuntimeDirectory(files: SystemCalls, path: string, owner?: string): Promise<void> {
  if (await isDirectory(files, path)) return;

  const parent = parentOf(path);
  if (parent.startsWith("/run/")) await createRuntimeDirectory(files, parent);
  await files
    .createDirectory(path, { mode: MODE, ...(owner !== undefined && { owner }) })
    .catch(async (error: unknown) => {
      // Another resource may have been faster.
      if (!(await isDirectory(files, path))) throw error;
    });
}
