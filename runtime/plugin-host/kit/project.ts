// Finds the project of a file that a test loads, and applies that project's import map.

import { existsSync } from "node:fs";
import { dirname, join } from "node:path";
import { denoSettingsFile, ImportMaps } from "../package/import-map.ts";
import { workspaceOf } from "../package/workspace.ts";

/** The import maps of each project, by the directory of the importing file. */
const importMaps = new Map<string, ImportMaps>();

/** The nearest directory with a package.json or deno.json; otherwise that of the file. */
export function projectOf(file: string): string {
  for (let directory = dirname(file); directory !== dirname(directory); directory = dirname(directory))
    if (existsSync(join(directory, "package.json")) || denoSettingsFile(directory) !== undefined) return directory;
  return dirname(file);
}

export function mapImport(specifier: string, importer: string): string {
  if (importer.includes("/node_modules/")) return specifier;

  const maps = importMaps.get(dirname(importer)) ?? new ImportMaps(workspaceOf(projectOf(importer)));
  importMaps.set(dirname(importer), maps);
  return maps.apply(specifier, importer);
}
