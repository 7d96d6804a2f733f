// Finds the bundled plugins, which are those of the release, and reads their manifests without a node. They are part of
// this program, so they need no sandbox.

import { existsSync, readdirSync } from "node:fs";
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import type { PluginKind } from "../../../sdk/mod.ts";
import { didYouMean } from "../../model/nearest.ts";
import { KINDS, PLUGIN_KINDS, referenceOf } from "../../model/plugin-kinds.ts";
import { FROM_SOURCE, releaseFile } from "../package/release-file.ts";
import type { Summary } from "../sandbox/wire.ts";
import type { PluginReference } from "../types.ts";
import { API_VERSIONS } from "./api-version.ts";
import { checkManifest, type Manifest } from "./manifest.ts";
import { defaultExport, summarize } from "./summary.ts";

/** Files of the release's plugins of a kind, by name: `agents/dummy.ts`, `comms/udp.ts` or `comms/udp/mod.ts`. */
export function bundledFiles(kind: PluginKind): Map<string, string> {
  const { folder } = KINDS[kind];
  const directory = releaseFile(`plugins/${folder}`, `plugins/${folder}`);
  const files = new Map<string, string>();
  const extension = FROM_SOURCE ? ".ts" : ".mjs";
  for (const entry of existsSync(directory) ? readdirSync(directory, { withFileTypes: true }) : []) {
    const path = join(directory, entry.name);
    if (entry.isDirectory() && existsSync(join(path, `mod${extension}`)))
      files.set(entry.name, join(path, `mod${extension}`));
    else if (entry.name.endsWith(extension)) files.set(entry.name.slice(0, -extension.length), path);
  }
  return files;
}

/** The manifest of a bundled plugin, or a message if there is no such plugin. */
export async function bundledManifest({ kind, name }: PluginReference): Promise<Manifest | string> {
  const files = bundledFiles(kind);
  const file = files.get(name);
  if (file === undefined) {
    const hint = didYouMean(name, [...files.keys()]);
    return `${referenceOf(kind, name)} is not a plugin of this release.${hint} A cluster may have others: "systole cib apply FILE --plan" asks it.`;
  }
  return checkManifest(await bundledSummary(file), `plugins/${KINDS[kind].folder}/${name}`);
}

/**
 * The definition of a bundled plugin as data. The build stores it beside the plugin, so that no code has to run for it.
 */
export async function bundledSummary(file: string): Promise<Summary> {
  return FROM_SOURCE ? await importSummary(file) : JSON.parse(await readFile(summaryFile(file), "utf8"));
}

/** Stores the summary beside a bundled plugin. The build calls it. */
export async function writeSummary(file: string): Promise<void> {
  await writeFile(summaryFile(file), JSON.stringify(await importSummary(file)));
}

function summaryFile(file: string): string {
  return file.replace(/\.mjs$/, ".json");
}

async function importSummary(file: string): Promise<Summary> {
  return summarize(defaultExport(await import(pathToFileURL(file).href)), PLUGIN_KINDS, API_VERSIONS);
}
