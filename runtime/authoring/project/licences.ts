// Collects the licences of the packages whose code is in a plugin's bundle, which has no comments.

import { existsSync, readdirSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { isRecord } from "../../kernel/objects.ts";
import { tryParseJson } from "../../model/values/text.ts";
import { RELEASE_ROOT, releasePackage } from "./release.ts";

export const LEGAL_FILE = /^(licen[cs]e|copying|copyright|notice|unlicense)([.-][\w.-]*)?$/i;
const CODE = /\.([cm]?[jt]s|json)$/;
/** zx is itself a bundle of other packages. */
const ZX_THIRD_PARTIES = "build/3rd-party-licenses";

interface Library {
  readonly directory: string;
  /** `left-pad 1.3.0` */
  readonly label: string;
  readonly licence: string | undefined;
}

export interface Licences {
  readonly text: string;
  /** The bundled packages besides Systole's, as `NAME VERSION`. */
  readonly libraries: readonly string[];
  /** Those of them that state no licence. */
  readonly unlicensed: readonly string[];
}

/** Collects the licences for a bundle. `inputs` has the bundle's source files, relative to `base`. */
export function licencesOf(inputs: readonly string[], base: string, project: string): Licences {
  const directories = new Set(
    inputs.filter((file) => !file.startsWith("systole:")).map((file) => dirname(join(base, file))),
  );
  const found = [...directories].flatMap(
    (directory) => libraryAround(installedPackageOf(directory) ?? directory) ?? [],
  );
  const libraries = [...new Map(found.map((library) => [library.label, library])).values()]
    .filter(({ directory }) => directory !== project)
    .sort((first, second) => (first.label < second.label ? -1 : 1));

  const usesZx = inputs.some((file) => file.startsWith("systole:zx/"));
  const provided = [RELEASE_ROOT, releasePackage("typebox"), usesZx ? releasePackage("zx") : undefined].flatMap(
    (directory) => (directory === undefined ? [] : (libraryAround(directory) ?? [])),
  );

  const unlicensed = libraries.filter(
    ({ directory, licence }) => licence === undefined && legalTexts(directory).length === 0,
  );
  return {
    text: ["plugin.mjs contains code of these packages.\n", ...[...libraries, ...provided].map(sectionOf)].join("\n"),
    libraries: libraries.map(({ label }) => label),
    unlicensed: unlicensed.map(({ label }) => label),
  };
}

/**
 * The root of the installed package that contains a directory. The nearest package.json would not do: a subdirectory
 * may have a named one too, without the licence.
 */
function installedPackageOf(directory: string): string | undefined {
  return /^.*\/node_modules\/(@[^/]+\/)?[^/]+/.exec(directory)?.[0];
}

/**
 * The nearest package at or above a directory. A package.json without a name only sets the module type, and is skipped.
 */
function libraryAround(directory: string): Library | undefined {
  const file = join(directory, "package.json");
  const settings = existsSync(file) ? tryParseJson(readFileSync(file, "utf8")) : undefined;
  const { name, version, license } = isRecord(settings) ? settings : {};
  if (typeof name !== "string") return dirname(directory) === directory ? undefined : libraryAround(dirname(directory));

  const label = typeof version === "string" ? `${name} ${version}` : name;
  return { directory, label, licence: typeof license === "string" ? license : undefined };
}

export function isLegalFile(name: string): boolean {
  return LEGAL_FILE.test(name) && !CODE.test(name);
}

function legalTexts(directory: string): string[] {
  const files = readdirSync(directory, { withFileTypes: true })
    .filter((entry) => entry.isFile() && isLegalFile(entry.name))
    .map(({ name }) => name)
    .sort();
  return [...files, ZX_THIRD_PARTIES]
    .filter((file) => existsSync(join(directory, file)))
    .map((file) => readFileSync(join(directory, file), "utf8").trim());
}

function sectionOf({ directory, label, licence = "no licence stated" }: Library): string {
  const texts = legalTexts(directory);
  const rule = "=".repeat(78);
  return `${rule}\n${label}: ${licence}\n${rule}\n\n${texts.join("\n\n") || "The package has no licence file."}\n`;
}
