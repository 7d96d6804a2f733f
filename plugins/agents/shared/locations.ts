// Finds a program or a file that distributions install in different places.

import type { FileReader } from "systole/sdk";

/** Each candidate needs the permission `read`. */
export async function firstExisting<Path extends string>(
  { fs }: { readonly fs: FileReader },
  candidates: readonly Path[],
): Promise<Path | undefined> {
  for (const path of candidates) if ((await fs.stat(path)) !== undefined) return path;
  return undefined;
}
