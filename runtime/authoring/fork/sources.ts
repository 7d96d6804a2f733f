// Reads the source of a bundled plugin, and lays it out as the files of a project.

import { existsSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import type { PluginKind } from "../../../sdk/mod.ts";
import { KINDS } from "../../model/plugin-kinds.ts";
import { RELEASE_ROOT } from "../project/release.ts";

/** Matches the path of a relative import. Unlike a bundler, it also finds imports of types. */
const RELATIVE_IMPORT = /(?<=^(?:import|export|\}).*[ (]")\.\.?\/[^"]+\.ts(?=";$)/gm;

/** The start of a plugin's definition. The name alone would not do: it may also be the name of a program. */
const definitionOf = (name: string): string => `({\n  name: "${name}",`;

/**
 * The entry file as `name`.ts, and the modules that it imports, by their paths in the project. The modules keep their
 * text and their place below plugins/KIND.
 */
export function forkedSources(kind: PluginKind, original: string, name: string): Map<string, string> {
  const directory = join(RELEASE_ROOT, "plugins", KINDS[kind].folder);
  const entry = existsSync(join(directory, `${original}.ts`)) ? `${original}.ts` : `${original}/mod.ts`;
  const read = (path: string): string => readFileSync(join(directory, path), "utf8");

  const entryText = read(entry)
    .replace(definitionOf(original), definitionOf(name))
    .replace(RELATIVE_IMPORT, (specifier) => `./${join(dirname(entry), specifier)}`);

  const sources = new Map([[`${name}.ts`, entryText]]);
  // The iteration includes the modules that it adds.
  for (const [importer, text] of sources) {
    for (const [specifier] of text.matchAll(RELATIVE_IMPORT)) {
      const path = join(dirname(importer), specifier);
      if (!sources.has(path)) sources.set(path, read(path));
    }
  }
  return sources;
}
