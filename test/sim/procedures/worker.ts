// A process of the pool: explores the batches that it is sent.

import { pathToFileURL } from "node:url";
import { type ExplorerOptions, explore } from "./explorer.ts";
import type { Sequence } from "./sequence.ts";
import type { Release } from "./site.ts";

export interface Batch extends Pick<ExplorerOptions, "isThorough" | "hasOneTarget"> {
  readonly sequences: readonly Sequence[];
  readonly releaseBundle: string | undefined;
  /** Prints the operator's actions, or everything. */
  readonly output?: "actions" | "trace" | undefined;
}

// After Ctrl-C, the pool waits for the current batch.
process.on("SIGINT", () => undefined);

process.on("message", async ({ sequences, releaseBundle, output, ...options }: Batch) => {
  const release: Release | undefined = releaseBundle && (await import(`${pathToFileURL(releaseBundle)}`));
  const print = output && ((line: string) => process.stdout.write(`${line}\n`));
  process.send?.(explore(sequences, { ...options, release, print, isTraced: output === "trace" }));
});
