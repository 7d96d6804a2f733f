// What a node that runs for months keeps ready in memory, and what it gives back.

import { setFlagsFromString } from "node:v8";
import { releaseFreeMemory } from "./native.ts";

const RELEASE_EVERY_MS = 15_000;

/** What is loaded meanwhile is compiled whole. V8 would compile each function at its first call: for many, that is in the first failover. */
export async function compiledAhead<Loaded>(load: () => Promise<Loaded>): Promise<Loaded> {
  setFlagsFromString("--no-lazy");
  try {
    return await load();
  } finally {
    setFlagsFromString("--lazy");
  }
}

/** For the whole process, from now on. */
export function tendMemory(): void {
  // V8 forgets code that has not run for a while: that of a failover, for example.
  setFlagsFromString("--no-flush-bytecode");
  setInterval(releaseFreeMemory, RELEASE_EVERY_MS).unref();
}
