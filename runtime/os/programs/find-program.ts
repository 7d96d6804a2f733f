// Checks for a program and its working directory, to explain why it cannot be started.

import { type Stats, statSync } from "node:fs";
import { resolve } from "node:path";

/** Undefined for whatever this process cannot see: a missing file, or one below a directory that it may not search. */
export function visibleStats(path: string): Stats | undefined {
  try {
    return statSync(path);
  } catch {
    return undefined;
  }
}

/** Whether there is a file for `program`, executable or not. A bare name is searched in `path`. */
export function isInstalled(program: string, directory: string, path = ""): boolean {
  const places = program.includes("/") ? [program] : path.split(":").map((entry) => `${entry}/${program}`);
  return places.some((place) => visibleStats(resolve(directory, place))?.isFile() === true);
}
