// A process of the pool: plays the crashes that it is sent.

import { pathToFileURL } from "node:url";
import { type Release, Violation } from "../site.ts";
import { type Crash, formatCrash } from "./cases.ts";
import { CrashPlay } from "./play.ts";

export interface Task {
  readonly crash: Crash;
  readonly releaseBundle: string;
  readonly isTraced: boolean;
}

export interface Outcome {
  readonly name: string;
  readonly isPlayed: boolean;
  readonly finding?: { readonly check: string; readonly text: string };
}

process.on("message", async ({ crash, releaseBundle, isTraced }: Task) => {
  const release: Release = await import(`${pathToFileURL(releaseBundle)}`);
  const print = isTraced ? (line: string) => process.stdout.write(`${line}\n`) : undefined;
  const name = formatCrash(crash);

  try {
    process.send?.({ name, isPlayed: new CrashPlay(crash, release, print).play() });
  } catch (error) {
    const finding =
      error instanceof Violation
        ? { check: error.check, text: error.message }
        : { check: "exception", text: (error instanceof Error && error.stack) || `${error}` };
    process.send?.({ name, isPlayed: true, finding });
  }
});
