// A process of the pool: plays the cases that it is sent.

import { pathToFileURL } from "node:url";
import { type Release, Violation } from "../site.ts";
import { drawCase, formatCase } from "./cases.ts";
import { HandPlay } from "./play.ts";

export interface Task {
  readonly seed: number;
  /** If set, all nodes run this bundle of the last release. */
  readonly releaseBundle: string | undefined;
  readonly isTraced: boolean;
}

export interface Outcome {
  readonly name: string;
  readonly finding?: { readonly check: string; readonly text: string };
}

process.on("message", async ({ seed, releaseBundle, isTraced }: Task) => {
  const release: Release | undefined = releaseBundle && (await import(`${pathToFileURL(releaseBundle)}`));
  const print = isTraced ? (line: string) => process.stdout.write(`${line}\n`) : undefined;
  const handCase = drawCase(seed);
  const name = formatCase(handCase);

  try {
    const play = new HandPlay(handCase, release, print);
    // A preview reads the clock of its process.
    Date.now = () => play.epochMs;
    await play.play();
    process.send?.({ name });
  } catch (error) {
    const finding =
      error instanceof Violation
        ? { check: error.check, text: error.message }
        : { check: "exception", text: (error instanceof Error && error.stack) || `${error}` };
    process.send?.({ name, finding });
  }
});
