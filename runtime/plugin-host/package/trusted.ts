// Compiles a plugin with full trust, which runs in Node.js without a sandbox, into one module. Only its own files and
// the SDK go in. Modules of Node.js, packages and native addons stay where they are, and Node.js loads them as it would
// for any program.

import { statSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { isBuiltin } from "node:module";
import { basename, dirname, extname, join, relative, sep } from "node:path";
import { pathToFileURL } from "node:url";
import type { OnLoadResult, OnResolveArgs, OnResolveResult, Plugin, PluginBuild } from "esbuild";
import { errorText } from "../../os/errors.ts";
import { PluginError } from "../plugin-error.ts";
import { ImportMaps } from "./import-map.ts";
import { fullTrustSource, type PluginSource, writeModule } from "./module-file.ts";
import { parseNpmSpecifier } from "./npm-specifier.ts";
import { buildProblem } from "./own-file.ts";
import { ownershipProblem } from "./ownership.ts";
import { sdkModule } from "./release-module.ts";
import type { PackageSource } from "./source.ts";

/** Marks this file's own lookups in esbuild. */
const OWN_LOOKUP = "systole-trusted";

interface Compiled {
  readonly bytes: Uint8Array;
  /** The plugin's own files with its import maps, and the entry files of the packages that they import. */
  readonly files: ReadonlySet<string>;
}

/**
 * Compiles the plugin into `directory`; nothing of it runs. `checksOwners`: refuses files that other users can change.
 * Throws PluginError.
 */
export async function trustedSource(
  source: PackageSource,
  directory: string,
  { checksOwners }: { readonly checksOwners: boolean },
): Promise<PluginSource> {
  const shown = `Plugin ${source.shown}`;
  if (source.isUnpacked === true) {
    const text = `${shown} asks for full trust, so it runs from its own directory and cannot be a tarball. Unpack it.`;
    throw new PluginError("plugin-package", text);
  }
  const { bytes, files } = await compile(source);
  const problem = checksOwners ? firstOwnershipProblem(source.directory, files) : undefined;
  if (problem !== undefined) throw new PluginError("plugin-writable", `${shown} gets no full trust: ${problem}.`);
  const module = await writeModule(directory, basename(source.directory), bytes);
  return fullTrustSource(shown, module);
}

/** The first problem with the ownership of the files, or of the directories between them and the plugin's directory. */
function firstOwnershipProblem(directory: string, files: ReadonlySet<string>): string | undefined {
  const paths = new Set([directory]);
  for (const file of files) {
    paths.add(file);
    for (let above = dirname(file); above.startsWith(`${directory}${sep}`); above = dirname(above)) paths.add(above);
  }
  return [...paths].map((path) => ownershipProblem(path, statSync(path))).find((one) => one !== undefined);
}

async function compile(source: PackageSource): Promise<Compiled> {
  const entry = join(source.directory, source.entry);
  const files = new Set<string>();
  const esbuild = await import("esbuild");
  const require = `process.getBuiltinModule("node:module").createRequire(${JSON.stringify(entry)})`;

  try {
    const { outputFiles } = await esbuild.build({
      entryPoints: [entry],
      absWorkingDir: source.directory,
      plugins: [ownFilesOnly(source.directory, await sdkModule(), files)],
      banner: { js: `const require = ${require};` },
      bundle: true,
      write: false,
      format: "esm",
      platform: "node",
      target: "node20.20",
      logLevel: "silent",
      // As Node.js resolves packages.
      mainFields: ["main"],
      conditions: ["node-addons"],
      tsconfigRaw: {},
      sourcemap: "inline",
      sourcesContent: false,
      sourceRoot: pathToFileURL(`${source.directory}/`).href,
    });
    return { bytes: outputFiles[0]?.contents ?? new Uint8Array(), files };
  } catch (error) {
    const { text = errorText(error), place } = buildProblem(error) ?? {};
    const at = place === undefined ? "" : ` at ${basename(place.file)}:${place.line}:${place.column}`;
    throw new PluginError("plugin-syntax", `Plugin ${source.shown} does not compile${at}: ${text}.`);
  }
}

function ownFilesOnly(directory: string, sdk: string, files: Set<string>): Plugin {
  const importMaps = new ImportMaps(directory);
  return {
    name: OWN_LOOKUP,
    setup(build) {
      build.onLoad({ filter: /.*/, namespace: "systole" }, () => ({ contents: sdk, loader: "js" }));
      build.onResolve({ filter: /.*/ }, (args) => {
        if (args.pluginData === OWN_LOOKUP) return undefined;
        const isOwnImport = args.namespace === "file" && args.importer !== "";
        const path = isOwnImport ? importMaps.apply(args.path, args.importer) : args.path;
        for (const file of importMaps.files) files.add(file);
        return resolved(build, { ...args, path }, directory, files);
      });
      build.onLoad({ filter: /\.[cm]?[jt]s$/, namespace: "file" }, ({ path }) => loadWithOwnLocation(build, path));
    },
  };
}

/** Resolves an import. External modules get absolute paths, because the output is written to another directory. */
async function resolved(
  build: PluginBuild,
  { path, kind, resolveDir }: OnResolveArgs,
  directory: string,
  files: Set<string>,
): Promise<OnResolveResult | undefined> {
  if (path === "systole/sdk") return { path, namespace: "systole" };
  if (isBuiltin(path)) return { path, external: true };

  const found = await build.resolve(parseNpmSpecifier(path)?.bare ?? path, {
    kind,
    resolveDir,
    pluginData: OWN_LOOKUP,
  });
  // An unresolved import is left to esbuild, which reports it unless a `try` surrounds it.
  if (found.errors.length > 0 || found.external) return undefined;
  files.add(found.path);
  const inside = relative(directory, found.path).split(sep);
  const isOwn = inside[0] !== ".." && !inside.includes("node_modules") && extname(found.path) !== ".node";
  // The TypeScript and JSON files of other packages are compiled in too.
  if (isOwn || /\.([cm]?ts|json)$/.test(found.path)) return { path: found.path };
  const isRequired = kind === "require-call" || kind === "require-resolve";
  return { path: isRequired ? found.path : pathToFileURL(found.path).href, external: true };
}

/** Loads a file so that it keeps its own `import.meta.url` and `__dirname`, by which it finds its addons. */
async function loadWithOwnLocation({ esbuild }: PluginBuild, path: string): Promise<OnLoadResult> {
  const file = JSON.stringify(path);
  const directory = JSON.stringify(dirname(path));
  const { code } = await esbuild.transform(await readFile(path), {
    loader: path.endsWith("ts") ? "ts" : "js",
    sourcefile: path,
    sourcemap: "inline",
    sourcesContent: false,
    target: "node20.20",
    define: {
      "import.meta.url": JSON.stringify(pathToFileURL(path).href),
      "import.meta.filename": file,
      "import.meta.dirname": directory,
      __filename: file,
      __dirname: directory,
    },
  });
  return { contents: code, loader: "js" };
}
