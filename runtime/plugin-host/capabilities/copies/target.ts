// Resolves the declaration of a daemon into targets: the commands and files by which its copies are recognised. A
// wrapper script gives one target for itself, and one for the command that it executes.

import { basename, dirname, resolve } from "node:path";
import { isInterpreter } from "../../../../sdk/grants/interpreters.ts";
import type { CopyOptions, ListenAddress } from "../../../../sdk/mod.ts";
import { resultWithin } from "../../../os/deadline.ts";
import { fileCall, firstFile, isForeign } from "../../../os/files/resource-files.ts";
import { type FileView, fileViewOf } from "../../../os/processes/file-view.ts";
import { behindLauncher, behindScript, type Invocation, LAUNCHER, SHELL } from "../../../os/processes/wrappers.ts";
import { environmentFor } from "../../../os/programs/environment.ts";
import { placesOf } from "../../../os/programs/find-program.ts";
import { interpreterOf } from "../../../os/programs/interpreter.ts";
import { followLinks } from "../files/links.ts";

/** Interpreters and virtual machines. Each runs unrelated services, which only its arguments tell apart. */
export const RUNTIME =
  /^((python|perl|ruby|php|lua|tclsh)[\d.]*|node(js)?|deno|bun|java|dotnet|mono(-sgen)?|beam(\.smp)?)$/;
const CONTAINER_TOOL = /^(docker|podman)$/;
/** After this time, a file system counts as hung. It is well below the timeout of a monitor. */
const HUNG_MS = 3_000;
const MAX_WRAPPERS = 4;
const MAX_SCRIPT_BYTES = 16_384;

export interface DeclaredCommand extends CopyOptions, Invocation {
  readonly addresses: readonly ListenAddress[];
  /** Only a process that uses the data is a copy, because the resource is excluded from this node. */
  readonly needsData?: boolean;
}

/** The file lookups of one search. A file system that fails or hangs must not fail the search, and thus a stop. */
export class Files {
  readonly view = fileViewOf("self");
  #hasHung = false;

  /**
   * Runs a lookup. Undefined if it fails or hangs. Only a foreign path can hang: one outside the file systems that the
   * node itself depends on (os/files/resource-files.ts). After one hang, all foreign paths are skipped.
   */
  async attempt<Result>(path: string, lookUp: (path: string) => Promise<Result>): Promise<Result | undefined> {
    const settled = async () => ({ result: await lookUp(path).catch(() => undefined) });
    if (!isForeign(path)) return (await settled()).result;

    const outcome = this.#hasHung ? undefined : await resultWithin(HUNG_MS, settled());
    this.#hasHung ||= outcome === undefined;
    return outcome?.result;
  }

  /** The first of the paths at which there is a file. */
  async first(paths: readonly string[]): Promise<string | undefined> {
    for (const path of paths) if (await this.attempt(path, () => firstFile([path]))) return path;
    return undefined;
  }

  async realPath(path: string): Promise<string> {
    return (await this.attempt(path, followLinks)) ?? path;
  }

  /** Returns a text that is equal for the same file. Links are followed where `view` shares them with the node. */
  async identify(path: string, view: FileView = this.view): Promise<string> {
    const real = view(path) === this.view(path) ? await this.realPath(path) : path;
    return view(real) ?? `${view === this.view ? "node" : "chroot"} ${real}`;
  }
}

export interface Argument {
  readonly word: string;
  /** The identity of the file that it names. */
  readonly file: string | undefined;
}

/** The declared command, or one that it executes. */
export interface Target extends DeclaredCommand {
  /** The identity of the program. If it is not installed, each that it could have. */
  readonly programs: readonly string[];
  /** The program's file names, before and after links are resolved. */
  readonly names: readonly string[];
  /** The identity of the directory from which the program is called. */
  readonly home: string;
  readonly words: readonly Argument[];
  readonly isScript: boolean;
  /** The program is a runtime or a wrapper, so only its arguments say which service it runs. */
  readonly isGeneric: boolean;
  /** The program is a wrapper whose command is unknown, so it may turn into any program. */
  readonly isOpaque: boolean;
}

/** Makes two words of `--option=value`. */
export function splitOptions(words: readonly string[]): string[] {
  return words.flatMap((word) => /^(-[^=]+)=(.*)$/.exec(word)?.slice(1) ?? word);
}

async function argumentOf(word: string, directory: string, files: Files): Promise<Argument> {
  const path = resolve(directory, word);
  const isFile = /^(\/|\.\.?(\/|$))/.test(word) || (await files.first([path])) !== undefined;
  return { word, file: isFile ? await files.identify(path) : undefined };
}

/** The command that a shell script or a launcher executes. Undefined if this is neither, or the command is unknown. */
async function unwrap(command: Invocation, file: string, interpreter: string | undefined, files: Files) {
  const read = async (script: string) =>
    String((await files.attempt(script, (path) => fileCall("readRange", path, 0, MAX_SCRIPT_BYTES))) ?? "");
  if (interpreter !== undefined) return SHELL.test(interpreter) ? behindScript(await read(file), command) : undefined;
  if (LAUNCHER.test(basename(file))) return behindLauncher(command);
  if (!SHELL.test(basename(file))) return undefined;

  const [first = "", ...args] = command.args;
  // `sh -c SCRIPT NAME ARGS...`: NAME becomes $0, so the script's arguments begin after it. Otherwise `sh FILE
  // ARGS...`.
  if (/^-\w*c$/.test(first)) return behindScript(args[0] ?? "", { ...command, args: args.slice(2) });
  return behindScript(await read(resolve(command.directory ?? "/", first)), { ...command, args });
}

/** The target for the command, followed by those for the commands behind its wrappers. */
export async function resolveTargets(command: DeclaredCommand, files: Files, depth = 0): Promise<Target[]> {
  const { program, args, directory = "/", env } = command;
  const possible = placesOf({ program, directory, path: environmentFor({}, env)["PATH"] });
  const file = await files.first(possible);
  if (depth > MAX_WRAPPERS || (depth > 0 && file === undefined)) return [];

  const interpreter = file && (await files.attempt(file, interpreterOf));
  const inner = file && (await unwrap(command, file, interpreter, files));
  const behind = inner ? await resolveTargets({ ...command, ...inner }, files, depth + 1) : [];

  const places = file === undefined ? possible : [file];
  const names = [basename(program), ...(file === undefined ? [] : [basename(await files.realPath(file))])];
  const isWrapper = (name: string) =>
    (isInterpreter(name) && !RUNTIME.test(name)) || LAUNCHER.test(name) || CONTAINER_TOOL.test(name);
  const target = {
    ...command,
    programs: await Promise.all(places.map((place) => files.identify(place))),
    names,
    home: await files.identify(dirname(places[0] ?? "/")),
    words: await Promise.all(splitOptions(args).map((word) => argumentOf(word, directory, files))),
    isScript: interpreter !== undefined,
    isGeneric: names.some((name) => isWrapper(name) || RUNTIME.test(name)),
    isOpaque: behind.length === 0 && [...names, interpreter ?? ""].some(isWrapper),
  };
  return [target, ...behind];
}
