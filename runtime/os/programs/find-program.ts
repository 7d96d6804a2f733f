// Looks for a program and its working directory. `locateStart` stays on the node's own file systems, those that it
// cannot run without. The other searches also reach the remaining, "foreign" file systems, which may hang
// (files/mounts.ts).

import { resolve } from "node:path";
import { fileCall, firstFile, isForeign, ownFacts, readOwnFile, visibleFacts } from "../files/resource-files.ts";
import { environmentFor } from "./environment.ts";

export interface ProgramSearch {
  readonly program: string;
  readonly directory: string;
  /** The PATH in which a bare name is searched. */
  readonly path: string | undefined;
}

/** As much as Linux reads of a script's first line. */
export const SHEBANG_BYTES = 256;
/** The longest chain of script interpreters that Linux follows. */
export const MAX_INTERPRETERS = 4;
export const ANYBODY_MAY_EXECUTE = 0o111;

export function placesOf({ program, directory, path = "" }: ProgramSearch): string[] {
  const places = program.includes("/") ? [program] : path.split(":").map((entry) => `${entry || "."}/${program}`);
  return places.map((place) => (place.startsWith("/") ? place : `${resolve(directory)}/${place}`));
}

/** The first place that has a file for the program, executable or not. */
export function findProgram(search: ProgramSearch): Promise<string | undefined> {
  return firstFile(placesOf(search));
}

/** A path stays as it is, and a bare name is searched in the PATH of services. */
export async function findInstalled(program: string): Promise<string | undefined> {
  return program.includes("/") ? program : findProgram({ program, directory: "/", path: environmentFor({})["PATH"] });
}

/** Rejects with the error that the system would report for the start. */
export async function checkStart(search: ProgramSearch): Promise<void> {
  const hasDirectory = (await visibleFacts(search.directory))?.type === "directory";
  const place = hasDirectory ? await findProgram(search) : undefined;
  if (place === undefined) throw Object.assign(new Error("no such file or directory"), { code: "ENOENT" });

  await fileCall("checkExecutable", place);
}

/** The interpreter in the `#!` line of a regular file. Undefined unless it is a script. */
function namedInterpreter(file: string): string | undefined {
  return /^#![ \t]*(\S+)/.exec(readOwnFile(file, SHEBANG_BYTES)?.toString() ?? "")?.[1];
}

function isForeignInterpreter(named: string | undefined, directory: string, depth = 1): boolean {
  if (named === undefined || depth > MAX_INTERPRETERS) return false;

  const interpreter = resolve(directory, named);
  if (ownFacts(interpreter)?.type !== "file") return isForeign(interpreter);
  return isForeignInterpreter(namedInterpreter(interpreter), directory, depth + 1);
}

interface Location {
  /** The start would touch a foreign file system before the program is loaded. */
  readonly isForeign: boolean;
  /** Absent if it is missing or foreign. */
  readonly executable?: string;
  readonly isBinary?: boolean;
}

/** Finds what a start would execute, without touching a foreign file system. */
export function locateStart(search: ProgramSearch): Location {
  if (isForeign(search.directory)) return { isForeign: true };

  for (const executable of placesOf(search)) {
    const facts = ownFacts(executable);
    if (facts === undefined && isForeign(executable)) return { isForeign: true };
    if (facts?.type !== "file" || (facts.mode & ANYBODY_MAY_EXECUTE) === 0) continue;

    const named = namedInterpreter(executable);
    return { isForeign: isForeignInterpreter(named, search.directory), executable, isBinary: named === undefined };
  }
  return { isForeign: false };
}
