// Runs several test files in one process, each as a suite.

import { describe, test } from "node:test";

/** The name of the empty test that follows each file. It is not counted. */
export const END_OF_FILE = "end of file";

/** A file is loaded only when the previous one has ended, so its set-up cannot disturb the tests of another. */
export async function runShard(loaders: Readonly<Record<string, () => Promise<unknown>>>): Promise<void> {
  for (const [file, load] of Object.entries(loaders)) {
    describe(file, async () => void (await load()));
    // `describe` resolves at once, but a test only after all that was defined before it.
    await test(END_OF_FILE);
  }
}
