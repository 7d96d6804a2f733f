// Reads a Redis configuration as the server does: includes in their place, and the last value wins. Each `dir` changes
// the directory to which later paths are relative.

import { isAgentError } from "systole/sdk";
import { resolvePath } from "../shared/path-names.ts";
import { type Configured, DIRECTIVE_PATTERN } from "./parameters.ts";

/** Ends a loop of includes. */
const MAX_FILES = 64;
const WILDCARD = /[*?[]/;
const DIRECTIVE = /^[ \t]*([\w.-]+)[ \t]+(?=(.*))(?:"((?:\\.|[^"\\\n])*)"|'([^'\n]*)'|(\S+))/gm;

export interface Configuration {
  /** The first argument of each directive. */
  readonly settings: Map<string, string>;
  /** Each directive but `include`, with its arguments as they are written. */
  readonly lines: (readonly [name: string, written: string])[];
  /** The main file, and those that it includes. */
  readonly files: string[];
  readonly modules: string[];
  readonly unreadable: string[];
  /** The data directory. */
  directory: string;
}

/** An include can be anywhere, so `grep` reads it: the agent then needs no permission for whole files. */
async function readIncluded({ run }: Configured, path: string): Promise<string | undefined> {
  const { code, stdout } = await run("grep", ["-aiE", DIRECTIVE_PATTERN, path], { allowFailure: true });
  return code === 0 || code === 1 ? stdout : undefined;
}

/** The files that match the wildcards of an `include`, sorted. As in a shell, a wildcard matches no leading dot. */
async function expand({ run }: Configured, pattern: string): Promise<readonly string[]> {
  const names = pattern.split("/");
  const first = names.findIndex((name) => WILDCARD.test(name));
  if (first < 0) return [pattern];

  const search = [names.slice(0, first).join("/") || "/", "-maxdepth", `${names.length - first}`, "-path", pattern];
  const { stdout } = await run("find", ["-L", ...search], { allowFailure: true });
  const isHidden = (path: string) => path.split("/").some((name, at) => name[0] === "." && names[at]?.[0] !== ".");
  return (stdout.match(/.+/g) ?? []).filter((path) => !isHidden(path)).sort();
}

type ReadFile = (path: string) => Promise<string | undefined>;

async function addFile(ctx: Configured, found: Configuration, path: string, text: string | undefined, read: ReadFile) {
  found.files.push(path);
  if (text === undefined || found.files.length > MAX_FILES) return void found.unreadable.push(path);

  for (const [, directive = "", written = "", escaped, quoted, plain = ""] of text.matchAll(DIRECTIVE)) {
    const name = directive.toLowerCase();
    const value = escaped?.replace(/\\(.)/g, "$1") ?? quoted ?? plain;
    if (name !== "include") found.lines.push([name, written]);
    if (name === "dir") found.directory = resolvePath(found.directory, value);
    else if (name === "loadmodule") found.modules.push(value);
    else if (name !== "include") found.settings.set(name, value);
    else
      for (const included of await expand(ctx, resolvePath(found.directory, value)))
        await addFile(ctx, found, included, await read(included), read);
  }
}

/** An unreadable file is no error, because a stop must work without it. `read` reads an included file. */
export async function readConfiguration(
  ctx: Configured,
  path: string,
  read: ReadFile = (included) => readIncluded(ctx, included),
): Promise<Configuration> {
  const found: Configuration = {
    settings: new Map(),
    lines: [],
    files: [],
    modules: [],
    unreadable: [],
    directory: "/",
  };
  try {
    await addFile(ctx, found, path, await ctx.fs.readText(path), read);
  } catch (error) {
    if (!isAgentError(error)) throw error;
    found.unreadable.push(path);
  }
  return found;
}

export function dataFiles({ directory, settings }: Configuration) {
  const name = settings.get("appendfilename") ?? "appendonly.aof";
  const appendDirectory = resolvePath(directory, settings.get("appenddirname") ?? "appendonlydir");
  return {
    snapshot: resolvePath(directory, settings.get("dbfilename") ?? "dump.rdb"),
    isAppendOnly: settings.get("appendonly")?.toLowerCase() === "yes",
    appendDirectory,
    manifest: `${appendDirectory}/${name}.manifest`,
    /** The append-only file of Redis 6. Later versions move it into their directory. */
    singleFile: resolvePath(directory, name),
  };
}
