// Bundles a configuration file and its imports into one module, with a source map. Only `systole/config` and files
// below the file's directory are allowed, so the result is the same on every machine.

import { existsSync, realpathSync } from "node:fs";
import { SourceMap } from "node:module";
import { basename, dirname, join, resolve } from "node:path";
import type { PluginBuild } from "esbuild";
import { errorText } from "../../os/errors.ts";
import { buildProblem, moduleProblem, readOwnFile, releaseModule } from "../../plugin-host/bundling.ts";

const CONFIG = "systole/config";
const READING = "systole/reading";

/** The file is unreadable or invalid. The message begins with the source position. */
export class ConfigurationFault extends Error {
  override readonly name = "ConfigurationFault";
}

export interface BundledConfiguration {
  readonly source: string;
  /** Maps a position in the module, such as `70:14`, to `cluster.ts:12:3`. Undefined outside the user's files. */
  readonly placeOf: (at: string) => string | undefined;
}

/** `site` is the `Site` of runtime/config/mod.ts. @throws ConfigurationFault */
export async function bundleConfiguration(file: string, site: object): Promise<BundledConfiguration> {
  const path = resolve(file);
  if (!existsSync(path)) throw new ConfigurationFault(`${file} does not exist. Check the path.`);

  const real = realpathSync(path);
  const directory = dirname(real);
  const builtIn = new Map([
    [CONFIG, await releaseModule("runtime/config/mod.ts", "config.mjs")],
    [READING, await releaseModule("runtime/config/reading.ts", "config-reading.mjs")],
  ]);
  const entry = `import readConfiguration from "${READING}";
const said = await readConfiguration(() => import(${JSON.stringify(`./${basename(real)}`)}), ${JSON.stringify(site)});
export default { kind: "configuration", api: 1, spec: said };`;

  const esbuild = await import("esbuild");
  const shown = (inside: string): string => join(dirname(file), inside);
  const result = await esbuild
    .build({
      stdin: { contents: entry, resolveDir: directory, sourcefile: "systole-entry.js" },
      absWorkingDir: directory,
      plugins: [{ name: "systole-configuration", setup: (build) => onlyOwnFiles(build, directory, builtIn) }],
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
      // A tsconfig.json in a parent directory would make the result depend on the machine.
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
    throw new ConfigurationFault(`${file} is refused: it ${open}. A configuration must be declarative.`);

  return { source, placeOf: placesIn(map, shown) };
}

function onlyOwnFiles(build: PluginBuild, directory: string, builtIn: ReadonlyMap<string, string>): void {
  build.onResolve({ filter: /.*/ }, ({ path, namespace, importer }) => {
    if (path === CONFIG || (path === READING && importer.endsWith("systole-entry.js")))
      return { path, namespace: "systole" };
    if (namespace === "file" && /^\.\.?\//.test(path)) return undefined;
    const text = `"${path}" cannot be imported. A configuration can import "${CONFIG}" and its own files, such as "./web.ts". Of a plugin, import only the type ("import type"), and pin it with plugin().`;
    return { errors: [{ text }] };
  });
  build.onLoad({ filter: /.*/, namespace: "systole" }, ({ path }) => ({
    contents: builtIn.get(path) ?? "",
    loader: "js",
  }));
  build.onLoad({ filter: /.*/, namespace: "file" }, (args) => {
    const file = readOwnFile(args.path, args.with, directory);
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
