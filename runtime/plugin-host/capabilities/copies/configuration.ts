// Finds the configuration files on the command line of a candidate process. It tells whether the process uses the
// declared file, and whether it uses further ones.
//
// A candidate is a process that may be a copy of a daemon (evidence.ts), and a target is the daemon's declared command
// (target.ts). Agents such as nginx declare `configuredBy`: how their server is told its configuration file
// (`CopyCriteria` in the SDK).

import { basename, isAbsolute, join, resolve } from "node:path";
import { isInputPath } from "../../../../sdk/daemon/paths.ts";
import { fileCall } from "../../../os/files/resource-files.ts";
import { isWithin } from "../../../os/processes/file-view.ts";
import { argumentsOf, type Candidate } from "./evidence.ts";
import { type Files, splitOptions, type Target } from "./target.ts";

/** The most files in a configuration directory. A larger directory counts as unreadable. */
const MAX_FRAGMENTS = 10_000;

/** The values of an option among the arguments. The value of a short option may follow it without a space. */
function valuesOf(words: readonly string[], option: string | undefined): string[] {
  return words.flatMap((word, index) => {
    if (word === option) return words[index + 1] ?? [];
    return option?.length === 2 && word.startsWith(option) ? word.slice(option.length) : [];
  });
}

function absolute(path: string | undefined, base: string | undefined): string | undefined {
  if (path === undefined || isAbsolute(path)) return path;
  return base && resolve("/", base, path);
}

/**
 * The directory against which the server has resolved a relative file; undefined if that is not known. `origin` is the
 * directory in which the process was started. Once it has left that directory, `origin` comes from its variable PWD.
 */
function baseOf({ origin, hasLeftOrigin }: Candidate, words: readonly string[], target: Target): string | undefined {
  const { prefixOption, directoryOption } = target.configuredBy ?? {};
  // PWD may be stale, because only shells update it. It is trusted only if a required listener confirms the match.
  const start = hasLeftOrigin && target.listener === undefined ? undefined : origin;
  if (prefixOption !== undefined) return absolute(valuesOf(words, prefixOption).at(-1), start);

  return hasLeftOrigin ? absolute(valuesOf(words, directoryOption).at(-1) ?? ".", start) : start;
}

/** Whether the server would load a file of this name from a configuration directory. */
function isFragment(name: string, extension: string | undefined): boolean {
  return extension !== undefined && name.endsWith(extension) && !name.startsWith(".");
}

/**
 * The files and directories that `configuredBy` finds on the command line, each undefined if it cannot be resolved. If
 * the process has replaced its arguments by a title, the title counts only if it repeats the command.
 */
async function configuredPaths(candidate: Candidate, target: Target, files: Files): Promise<(string | undefined)[]> {
  const { configuredBy, names } = target;
  const { hasTitle, isTitleCut, isInContainer, executable = "" } = candidate;
  const args = isInContainer ? undefined : await argumentsOf(candidate, target, files);
  if (configuredBy === undefined || args === undefined) return [];
  if (hasTitle && !args.some((word) => names.includes(basename(word)))) return [];

  const { option, defaults = {}, extension } = configuredBy;
  const words = splitOptions(args);
  // The server's default file counts only if the option is certainly absent. It may be in the lost end of a title, or
  // among combined short options.
  const mayHaveOption = isTitleCut || words.some((word) => word.startsWith("-") && word.includes(option.slice(1)));
  const named = mayHaveOption ? valuesOf(words, option) : [defaults[executable]];
  const operands = words.includes("--") ? words.slice(words.indexOf("--") + 1) : [];

  const base = baseOf(candidate, words, target);
  // A server without `extension` reads one file, that of the last option. Others read all, also those after `--`.
  return (extension === undefined ? named.slice(-1) : [...named, ...operands]).map((file) => absolute(file, base));
}

/** Whether the process is configured by the first declared path, in the way that `configuredBy` describes. */
export async function hasConfiguration(candidate: Candidate, target: Target, files: Files): Promise<boolean> {
  const { configuredBy, paths: [path] = [] } = target;
  if (path === undefined) return false;

  const used = (await configuredPaths(candidate, target, files)).filter((file) => file !== undefined);
  const name = basename(path);
  const fragments = isFragment(name, configuredBy?.extension) ? used.map((directory) => join(directory, name)) : [];
  return (await Promise.all([...used, ...fragments].map(candidate.identify))).includes(await files.identify(path));
}

/** The arguments that look like input files, or follow the option of a declared configuration file. */
async function inputPaths(candidate: Candidate, target: Target, files: Files): Promise<string[]> {
  const { words, paths = [], data = [], isOpaque } = target;
  // An opaque wrapper may have added the arguments itself.
  if (isOpaque) return [];

  const found = splitOptions((await argumentsOf(candidate, target, files)) ?? candidate.words);
  const isConfiguration = (word = "") => paths.includes(word) && !data.includes(word);
  const options = words.filter(({ word }, index) => word.startsWith("-") && isConfiguration(words[index + 1]?.word));
  const pathOf = (word: string) => resolve("/", candidate.origin ?? "", word);
  const isInput = (word: string) => isInputPath(word.includes("/") ? pathOf(word) : `/${word}`);

  return [...options.flatMap(({ word }) => valuesOf(found, word)), ...found.filter(isInput)]
    .filter((word) => !words.some((declared) => declared.file === undefined && declared.word === word))
    .map(pathOf);
}

/**
 * Whether the process was given configuration that the declared command would not load. Such a process may be another
 * service, so it is not stopped as a copy. A path that cannot be resolved or listed therefore counts as further
 * configuration.
 */
export async function hasFurtherConfiguration(candidate: Candidate, target: Target, files: Files): Promise<boolean> {
  const { configuredBy, paths = [], programs, words } = target;
  const declared = await Promise.all(paths.map((path) => files.identify(path)));
  const isKnown = async (path: string) => {
    const file = await candidate.identify(path);
    const isNamed = programs.includes(file) || words.some((word) => word.file === file);
    return isNamed || declared.some((directory) => isWithin(directory, file));
  };
  const hasOnlyKnownFragments = async (directory: string) => {
    const entries = await files.attempt(directory, (path) => fileCall("list", path, MAX_FRAGMENTS));
    if (entries === undefined || entries.length >= MAX_FRAGMENTS) return false;

    const fragments = entries.filter(({ name }) => isFragment(name, configuredBy?.extension));
    return (await Promise.all(fragments.map(({ name }) => isKnown(join(directory, name))))).every(Boolean);
  };

  for (const path of await (configuredBy === undefined ? inputPaths : configuredPaths)(candidate, target, files)) {
    if (path === undefined) return true;
    if (await isKnown(path)) continue;
    if (configuredBy?.extension === undefined || !(await hasOnlyKnownFragments(path))) return true;
  }
  return false;
}
