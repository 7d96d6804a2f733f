// Bundles each job into one program: most test files import hundreds of modules, and loading these one by one costs
// more than the tests.

import { readFileSync, writeFileSync } from "node:fs";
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
  "runtime/os/programs/spawner/spawner-process.ts",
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

function containsAny(output: Metafile["outputs"][string] | undefined, modules: ReadonlySet<string>): boolean {
  return [...modules].some((module) => (output?.inputs[module]?.bytesInOutput ?? 0) > 0);
}

/** Writes the program of each job into a directory, which must be inside the project. Returns their paths. */
export async function bundleJobs(jobs: readonly Job[], directory: string): Promise<ReadonlyMap<Job, string>> {
  const programs = new Map(jobs.map((job) => [job, join(directory, `${job.id}.mjs`)]));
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
    if (!job.bundled || containsAny(metafile.outputs[relative(ROOT, program)], importers))
      writeFileSync(program, `import "tsx"; ${readFileSync(program, "utf8")}`);
  }
  return programs;
}

/** Replaces positions in a program by those in its sources. `--enable-source-maps` would slow down every test. */
export function withSourcePositions(text: string, program: string): string {
  const map = new SourceMap(JSON.parse(readFileSync(`${program}.map`, "utf8")));

  return text.replace(/(file:\/\/\/[^\s:()]+\.mjs):(\d+):(\d+)/g, (position, url, line, column) => {
    const entry = fileURLToPath(url) === program ? map.findEntry(Number(line) - 1, Number(column) - 1) : {};
    if (!("originalSource" in entry)) return position;

    const source = relative(ROOT, resolve(dirname(program), entry.originalSource));
    return `${source}:${entry.originalLine + 1}:${entry.originalColumn + 1}`;
  });
}
