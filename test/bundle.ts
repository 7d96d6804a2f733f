// Bundles test files so that each loads in a fraction of a second: most import hundreds of modules, and loading these one by one costs more than the tests.
// Each module keeps its own `import.meta.url`.

import { mkdir, readFile, writeFile } from "node:fs/promises";
import { dirname, join, relative } from "node:path";
import { pathToFileURL } from "node:url";
import { build, type Metafile, type Plugin } from "esbuild";

/** Replaces import.meta, which would refer to the bundle. */
const META = { url: "__ownUrl", dirname: "__ownFolder", filename: "__ownFile" } as const;

/** Not bundled: the kits locate a plugin's file from its code. */
const WHOLE = /\/test\/conformance\//;

/** An import whose target is known only at run time, and may be TypeScript. */
const LATE_IMPORT = /\bimport\((?!["'`)])/;
const TYPESCRIPT = `import "tsx";`;

/** Records in `loaders` the modules that have such imports. */
function keepMeta(root: string, loaders: Set<string>): Plugin {
  return {
    name: "import.meta",
    setup({ onLoad }) {
      onLoad({ filter: /\.ts$/ }, async ({ path }) => {
        const text = await readFile(path, "utf8");
        if (LATE_IMPORT.test(text)) loaders.add(relative(root, path));
        if (!text.includes("import.meta.")) return undefined;
        const [url, directory, file] = [pathToFileURL(path).href, dirname(path), path].map((own) =>
          JSON.stringify(own),
        );
        // Inserted on the first line, to preserve line numbers.
        const own = `const ${META.url} = ${url}, ${META.dirname} = ${directory}, ${META.filename} = ${file};`;
        return { contents: `${own} ${text}`, loader: "ts" };
      });
    },
  };
}

/** Whether a module is one of `wanted` or imports one, however indirectly. */
function reaches(from: string, wanted: ReadonlySet<string>, inputs: Metafile["inputs"]): boolean {
  const seen = new Set([from]);
  for (const path of seen) {
    if (wanted.has(path)) return true;
    for (const next of inputs[path]?.imports ?? []) if (next.external !== true) seen.add(next.path);
  }
  return false;
}

/** Writes the file to run for each test file into a directory, which must be inside the project. Returns the test file of each. */
export async function bundleTests(
  files: readonly string[],
  root: string,
  directory: string,
): Promise<ReadonlyMap<string, string>> {
  const programOf = (file: string): string => join(directory, relative(root, file).replace(/\.ts$/, ".mjs"));
  const loaders = new Set<string>();
  const bundled = files.filter((file) => !WHOLE.test(file));
  const { metafile } = await build({
    entryPoints: bundled,
    absWorkingDir: root,
    outdir: directory,
    outbase: root,
    outExtension: { ".js": ".mjs" },
    metafile: true,
    bundle: true,
    splitting: true,
    packages: "external",
    format: "esm",
    platform: "node",
    target: "node20",
    sourcemap: "linked",
    logLevel: "error",
    define: Object.fromEntries(Object.entries(META).map(([key, name]) => [`import.meta.${key}`, name])),
    plugins: [keepMeta(root, loaders)],
  });
  for (const file of files.filter((one) => WHOLE.test(one))) {
    await mkdir(dirname(programOf(file)), { recursive: true });
    await writeFile(programOf(file), `${TYPESCRIPT}\nawait import(${JSON.stringify(pathToFileURL(file).href)});\n`);
  }
  for (const file of bundled.filter((one) => reaches(relative(root, one), loaders, metafile.inputs)))
    await writeFile(programOf(file), `${TYPESCRIPT} ${await readFile(programOf(file), "utf8")}`);
  return new Map(files.map((file) => [programOf(file), file]));
}
