// Recognises a server by the configuration file on its command line, as `configuredBy` describes it.

import { basename, isAbsolute, join, resolve } from "node:path";
import { argumentsOf, type Candidate } from "./evidence.ts";
import { type Files, splitOptions, type Target } from "./target.ts";

/** The value of a short option may follow it without a space. */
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

/** The directory against which the server has resolved a relative file; undefined if that is not known. */
function baseOf({ origin, hasLeftOrigin }: Candidate, words: readonly string[], target: Target): string | undefined {
  const { prefixOption, directoryOption } = target.configuredBy ?? {};
  // Only shells keep PWD up to date, so it counts only together with the address.
  const start = hasLeftOrigin && target.listener === undefined ? undefined : origin;
  if (prefixOption !== undefined) return absolute(valuesOf(words, prefixOption).at(-1), start);

  return hasLeftOrigin ? absolute(valuesOf(words, directoryOption).at(-1) ?? ".", start) : start;
}

/** A title counts only if it repeats the command. */
export async function hasConfiguration(candidate: Candidate, target: Target, files: Files): Promise<boolean> {
  const { configuredBy, paths: [path] = [], names } = target;
  const { hasTitle, isTitleCut, isInContainer, executable = "", identify } = candidate;
  const args = isInContainer ? undefined : await argumentsOf(candidate, target, files);
  if (configuredBy === undefined || path === undefined || args === undefined) return false;
  if (hasTitle && !args.some((word) => names.includes(basename(word)))) return false;

  const { option, defaults = {}, extension } = configuredBy;
  const words = splitOptions(args);
  const mayHaveOption = isTitleCut || words.some((word) => word.startsWith("-") && word.includes(option.slice(1)));
  const named = mayHaveOption ? valuesOf(words, option) : [defaults[executable]];
  const base = baseOf(candidate, words, target);
  const used = (extension === undefined ? named.slice(-1) : named).flatMap((file) => absolute(file, base) ?? []);

  const name = basename(path);
  const isFragment = extension !== undefined && name.endsWith(extension) && !name.startsWith(".");
  const fragments = isFragment ? used.map((directory) => join(directory, name)) : [];
  return (await Promise.all([...used, ...fragments].map(identify))).includes(await files.identify(path));
}
