// Replaces private files atomically and durably, without blocking the thread.

import { open, rename, rm } from "node:fs/promises";
import { basename, dirname, join } from "node:path";

type Data = string | Uint8Array;

async function replace(path: string, data: Data): Promise<void> {
  const temporary = `${path}.new`;
  try {
    const file = await open(temporary, "w", 0o600);
    await file
      .writeFile(data)
      .then(() => file.sync())
      .finally(() => file.close());
    await rename(temporary, path);
  } catch (error) {
    await rm(temporary, { force: true });
    throw error;
  }
}

/** Rejects with the system's error, and leaves no temporary file. One path must not be written twice at once. */
export function writeFileDurably(path: string, data: Data): Promise<void> {
  return writeFilesDurably(dirname(path), new Map([[basename(path), data]]));
}

/** The same for several files of one directory, by their names. Each is replaced on its own. */
export async function writeFilesDurably(path: string, files: ReadonlyMap<string, Data>): Promise<void> {
  for (const [name, data] of files) await replace(join(path, name), data);

  const directory = await open(path, "r");
  await directory.sync().finally(() => directory.close());
}
