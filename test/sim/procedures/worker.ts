// A process of the pool: explores the batches that it is sent.

import { pathToFileURL } from "node:url";
import { explore } from "./explorer.ts";
import type { Sequence } from "./sequence.ts";
import type { Release } from "./site.ts";

export interface Batch {
  readonly sequences: readonly Sequence[];
  readonly releaseBundle: string | undefined;
  readonly isThorough: boolean;
  /** Prints the operator's actions, or everything. */
  readonly output?: "actions" | "trace" | undefined;
}

process.on("message", async ({ sequences, releaseBundle, isThorough, output }: Batch) => {
  const release: Release | undefined = releaseBundle && (await import(`${pathToFileURL(releaseBundle)}`));
  const print = output && ((line: string) => process.stdout.write(`${line}\n`));
  process.send?.(explore(sequences, { release, isThorough, print, isTraced: output === "trace" }));
});
