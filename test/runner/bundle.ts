// Bundles each job into one program: most test files import hundreds of modules, and loading these one by one costs
// more than the tests.

import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { SourceMap } from "node:module";
import { dirname, join, relative, resolve } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import { build, type Metafile, type Plugin } from "esbuild";
import type { Job } from "./jobs.ts";
import { ROOT, TEST_DIRECTORY } from "./suites.ts";

/** Other packages are loaded as they are: they are few files, or need their place on the disk. */
const BUNDLED_PACKAGES = /^(systole|typebox|fast-check|pure-rand|cborg|hono|semver)(\/|$)/;

/** These find threads, plugins and the sandbox's guest beside themselves. Placed in dist/, they use the built ones. */
const RELEASE_LOCATORS = [
  "runtime/os/threads.ts",
  "runtime/os/processes/helpers.ts",
  "runtime/plugin-host/package/release-file.ts",
];

/** An import whose target is known only at run time. In tests and kits, it may be TypeScript. */
const LATE_IMPORT = /\bimport\((?!["'`)])/;

const REQUIRE = 'const require = process.getBuiltinModule("node:module").createRequire(import.meta.url);';

/** Gives each module the `import.meta` of its source, and records in `importers` those that may load TypeScript. */
function sourcesPlugin(importers: Set<string>): Plugin {
  return {
    name: "sources",
    setup({ onLoad, onResolve }) {
      onResolve({ filter: /^[^./]/ }, ({ path }) => (BUNDLED_PACKAGES.test(path) ? undefined : { external: true }));

      onLoad({ filter: /\.ts$/ }, ({ path }) => {
        const module = relative(ROOT, path);
        const contents = readFileSync(path, "utf8");
        if (!module.startsWith("runtime/") && LATE_IMPORT.test(contents)) importers.add(module);
        if (!contents.includes("import.meta.")) return { contents, loader: "ts" };

        const filename = RELEASE_LOCATORS.includes(module) ? join(ROOT, "dist/systole.mjs") : path;
        const meta = JSON.stringify({ url: pathToFileURL(filename).href, dirname: dirname(filename), filename });
        // On the first line, to preserve line numbers.
        return { contents: `const __meta = ${meta}; ${contents}`, loader: "ts" };
      });
    },
  };
}

function entryOf({ files, bundled }: Job): string {
  const specifierOf = (file: string): string => {
    const path = join(TEST_DIRECTORY, file);
    return JSON.stringify(bundled ? path : pathToFileURL(path).href);
  };
  const [first = ""] = files;
  if (files.length === 1) return bundled ? `import ${specifierOf(first)};` : `await import(${specifierOf(first)});`;

  const loaders = files.map((file) => `${JSON.stringify(file)}: () => import(${specifierOf(file)})`);
  return `import { runShard } from ${JSON.stringify(join(import.meta.dirname, "shard.ts"))};
await runShard({ ${loaders.join(",\n")} });`;
}

/** Whether an output, or a chunk that it imports, contains one of the modules. */
function containsAny(outputs: Metafile["outputs"], start: string, modules: ReadonlySet<string>): boolean {
  const paths = new Set([start]);
  for (const path of paths) {
    if ([...modules].some((module) => outputs[path]?.inputs[module]?.bytesInOutput)) return true;
    for (const chunk of outputs[path]?.imports ?? []) paths.add(chunk.path);
  }
  return false;
}

export const programOf = (job: Job, directory: string): string => join(directory, `${job.id}.mjs`);

async function bundle(jobs: readonly Job[], directory: string, { splitting }: { splitting: boolean }): Promise<void> {
  const programs = new Map(jobs.map((job) => [job, programOf(job, directory)]));
  for (const [job, program] of programs) writeFileSync(program, entryOf(job));

  const importers = new Set<string>();
  const { metafile } = await build({
    entryPoints: [...programs.values()],
    absWorkingDir: ROOT,
    outdir: directory,
    outExtension: { ".js": ".mjs" },
    allowOverwrite: true,
    metafile: true,
    bundle: true,
    splitting,
    format: "esm",
    platform: "node",
    target: "node20",
    banner: { js: REQUIRE },
    sourcemap: "external",
    sourcesContent: false,
    logLevel: "error",
    define: Object.fromEntries(["url", "dirname", "filename"].map((key) => [`import.meta.${key}`, `__meta.${key}`])),
    plugins: [sourcesPlugin(importers)],
  });

  for (const [job, program] of programs) {
    if (!job.bundled || containsAny(metafile.outputs, relative(ROOT, program), importers))
      writeFileSync(program, `import "tsx"; ${readFileSync(program, "utf8")}`);
  }
}

/** Writes the program of each job into a directory, which must be inside the project. */
export async function bundleJobs(jobs: readonly Job[], directory: string): Promise<void> {
  const shards = jobs.filter(({ files }) => files.length > 1);
  const singles = jobs.filter(({ files }) => files.length === 1);

  // One file loads fastest, but hundreds of them would take minutes and gigabytes to write.
  await bundle(shards, directory, { splitting: false });
  await bundle(singles, directory, { splitting: true });
}

/** Replaces positions in bundles by those in the sources. `--enable-source-maps` would slow down every test. */
export function withSourcePositions(text: string): string {
  return text.replace(/(file:\/\/\/[^\s:()]+\.mjs):(\d+):(\d+)/g, (position, url, line, column) => {
    const path = `${fileURLToPath(url)}.map`;
    const entry = sourceMapAt(path)?.findEntry(Number(line) - 1, Number(column) - 1);
    if (entry === undefined || !("originalSource" in entry)) return position;

    const source = relative(ROOT, resolve(dirname(path), entry.originalSource));
    return `${source}:${entry.originalLine + 1}:${entry.originalColumn + 1}`;
  });
}

const sourceMaps = new Map<string, SourceMap>();

function sourceMapAt(path: string): SourceMap | undefined {
  if (!sourceMaps.has(path) && existsSync(path))
    sourceMaps.set(path, new SourceMap(JSON.parse(readFileSync(path, "utf8"))));
  return sourceMaps.get(path);
}
