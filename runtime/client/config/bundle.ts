// Makes one closed module of a configuration and the files that it imports. Nothing but `systole/config` and files below its own folder goes in, so
// the module says the same wherever it is read. The source map leads from the module back to the author's lines.

import { existsSync, realpathSync } from "node:fs";
import { SourceMap } from "node:module";
import { basename, dirname, join, resolve } from "node:path";
import type { PluginBuild } from "esbuild";
import { errorText } from "../../os/errors.ts";
import { moduleProblem } from "../../plugin-host/package/closed.ts";
import { buildProblem, readOwnFile } from "../../plugin-host/package/own-file.ts";
import { releaseModule } from "../../plugin-host/package/release-module.ts";

const CONFIG = "systole/config";
const READING = "systole/reading";

/** The file cannot be read, or it says something that cannot be. The message begins with the place. */
export class ConfigurationFault extends Error {
  override readonly name = "ConfigurationFault";
}

/** A module, and the way back to its files. */
export interface BundledConfiguration {
  readonly source: string;
  /** `cluster.ts:12:3` for a place in the module, such as `70:14`; undefined where it is none of the author's. */
  readonly placeOf: (at: string) => string | undefined;
}

/**
 * Bundles a file.
 * @throws ConfigurationFault
 */
export async function bundleConfiguration(file: string): Promise<BundledConfiguration> {
  const path = resolve(file);
  if (!existsSync(path)) throw new ConfigurationFault(`${file} is not there. Name the file that you mean.`);
  const real = realpathSync(path);
  const folder = dirname(real);
  const own = new Map([
    [CONFIG, await releaseModule("runtime/config/mod.ts", "config.mjs")],
    [READING, await releaseModule("runtime/config/reading.ts", "config-reading.mjs")],
  ]);
  const entry = `import readConfiguration from "${READING}";
const said = await readConfiguration(() => import(${JSON.stringify(`./${basename(real)}`)}));
export default { kind: "configuration", api: 1, spec: said };`;
  const esbuild = await import("esbuild");
  const shown = (inside: string): string => join(dirname(file), inside);
  const result = await esbuild
    .build({
      stdin: { contents: entry, resolveDir: folder, sourcefile: "systole-entry.js" },
      absWorkingDir: folder,
      plugins: [{ name: "systole-configuration", setup: (build) => onlyOwnFiles(build, folder, own) }],
      bundle: true,
      write: false,
      format: "esm",
      platform: "neutral",
      target: "es2022",
      charset: "utf8",
      legalComments: "none",
      logLevel: "silent",
      sourcemap: "external",
      outfile: "configuration.js",
      // Settings of folders above would make another module on another machine.
      tsconfigRaw: {},
    })
    .catch((error: unknown) => {
      const problem = buildProblem(error);
      if (problem === undefined) throw new ConfigurationFault(`${file} cannot be read: ${errorText(error)}.`);
      const { text, place } = problem;
      const where = place === undefined ? file : `${shown(place.file)}:${place.line}:${place.column}`;
      throw new ConfigurationFault(`${where}: ${text}`);
    });
  const [source = "", map = "{}"] = [".js", ".js.map"].map(
    (end) => result.outputFiles.find(({ path: made }) => made.endsWith(end))?.text,
  );
  const open = moduleProblem(source, file);
  if (open !== undefined)
    throw new ConfigurationFault(`${file} is refused: it ${open}. A configuration only says things.`);
  return { source, placeOf: placesIn(map, shown) };
}

function onlyOwnFiles(build: PluginBuild, folder: string, own: ReadonlyMap<string, string>): void {
  build.onResolve({ filter: /.*/ }, ({ path, namespace, importer }) => {
    if (path === CONFIG || (path === READING && importer.endsWith("systole-entry.js")))
      return { path, namespace: "systole" };
    if (namespace === "file" && /^\.\.?\//.test(path)) return undefined;
    const text = `"${path}" cannot be imported. A configuration can import "${CONFIG}" and its own files, such as "./web.ts".`;
    return { errors: [{ text }] };
  });
  build.onLoad({ filter: /.*/, namespace: "systole" }, ({ path }) => ({ contents: own.get(path) ?? "", loader: "js" }));
  build.onLoad({ filter: /.*/, namespace: "file" }, (asked) => {
    const file = readOwnFile(asked.path, asked.with, folder);
    return "problem" in file ? { errors: [{ text: `The file is refused: ${file.problem}` }] } : file;
  });
}

function placesIn(map: string, shown: (inside: string) => string): BundledConfiguration["placeOf"] {
  const places = new SourceMap(JSON.parse(map));
  return (at) => {
    const [line = 1, column = 1] = at.split(":").map(Number);
    const found = places.findEntry(line - 1, column - 1);
    if (!("originalSource" in found) || /^systole[:-]/.test(found.originalSource)) return undefined;
    return `${shown(found.originalSource)}:${found.originalLine + 1}:${found.originalColumn + 1}`;
  };
}
