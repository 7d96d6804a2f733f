// `systole new KIND NAME --from systole:BUNDLED`: creates a project from the source of a bundled plugin.

import { existsSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import type { PluginKind } from "../../../sdk/mod.ts";
import { didYouMean } from "../../model/nearest.ts";
import { isPluginKind, KINDS, PLUGIN_KINDS } from "../../model/plugin-kinds.ts";
import { WATCHDOG } from "../../model/watchdog.ts";
import { SystoleError } from "../../os/errors.ts";
import { writeProject } from "../new.ts";
import { RELEASE_ROOT } from "../project/release.ts";
import { bundledNames } from "../project/templates.ts";
import { type Fork, notesOf, noticeText, readmeText, testText } from "./texts.ts";

/** Also as the configuration spells it: `ocf:systole:nginx`. */
const BUNDLED_PREFIX = /^(ocf:|stonith:)?systole:/;

export function isBundledReference(reference: string): boolean {
  return BUNDLED_PREFIX.test(reference);
}

function checkOriginal(kind: string, name: string, original: string): asserts kind is PluginKind {
  const candidates = bundledNames(kind);
  if (candidates.includes(original)) return;

  const actualKind = PLUGIN_KINDS.find((other) => bundledNames(other).includes(original));
  if (actualKind !== undefined)
    throw new SystoleError(
      "request-invalid",
      `systole:${original} is of the kind ${actualKind}, not ${kind}. Run: systole new ${actualKind} ${name} --from systole:${original}`,
    );

  if (!isPluginKind(kind)) throw new SystoleError("request-invalid", `A ${kind} is no plugin. Leave out --from.`);
  const hint = didYouMean(original, candidates) || ` Choose one of ${candidates.join(", ")}.`;
  throw new SystoleError("not-found", `No bundled ${kind} is named "${original}".${hint}`);
}

/** Refuses the name of a bundled plugin. A node would refuse such a fork, or never call it. */
function checkNameIsFree({ kind, name }: Fork): void {
  const isWatchdog = kind === "fence-device" && `systole:${name}` === WATCHDOG;
  if (!isWatchdog && !bundledNames(kind).includes(name)) return;

  throw new SystoleError(
    "request-invalid",
    `Systole already includes the ${kind} ${name}, and no plugin can replace it. Choose another name, such as my-${name}.`,
  );
}

/** Matches the path of a relative import. Unlike a bundler, it also finds imports of types. */
const RELATIVE_IMPORT = /(?<=^(?:import|export|\}).*[ (]")\.\.?\/[^"]+\.ts(?=";$)/gm;

/** The start of a plugin's definition. The name alone would not do: it may also be the name of a program. */
const definitionOf = (name: string): string => `({\n  name: "${name}",`;

/**
 * The entry file as `name`.ts, and the modules that it imports, by their paths in the project. The modules keep their
 * text and their place below plugins/KIND.
 */
function forkedSources(kind: PluginKind, original: string, name: string): Map<string, string> {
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

/**
 * Creates the project in `directory`/`name`. Returns its path, and what its author must know. Throws like writeProject,
 * and `not-found` if no bundled plugin has that name.
 */
export async function createFork(
  kind: string,
  name: string,
  directory: string,
  reference: string,
): Promise<{ readonly path: string; readonly notes: readonly string[] }> {
  const original = reference.replace(BUNDLED_PREFIX, "");
  checkOriginal(kind, name, original);
  const fork = { kind, name, original };
  checkNameIsFree(fork);

  const releaseText = (file: string): string => readFileSync(join(RELEASE_ROOT, file), "utf8");
  const files = new Map([
    ...forkedSources(kind, original, name),
    [`${name}.test.ts`, testText(fork)],
    ["README.md", readmeText(fork)],
    ["LICENSE", releaseText("LICENSE")],
    ["NOTICE", noticeText(fork, releaseText("NOTICE"))],
  ]);
  return { path: await writeProject(kind, name, directory, files), notes: notesOf(fork) };
}
