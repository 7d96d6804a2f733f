// Replaces a private file atomically and durably, without blocking the thread.

import { open, rename, rm } from "node:fs/promises";
import { dirname } from "node:path";

/** Rejects with the system's error, and leaves no temporary file. One path must not be written twice at once. */
export async function writeFileDurably(path: string, data: string | Uint8Array): Promise<void> {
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

  const directory = await open(dirname(path), "r");
  await directory.sync().finally(() => directory.close());
}
