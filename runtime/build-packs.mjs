// Packs the chunks of a program for runtime/launcher/, which starts commands quickly. See docs/internals/startup.md.

import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { basename, dirname, join } from "node:path";
import { transform } from "esbuild";
import { tsImport } from "tsx/esm/api";

const AS_FUNCTION = {
  format: "cjs",
  platform: "neutral",
  target: "node20.20",
  supported: { "dynamic-import": false },
  define: { "import.meta": "__importMeta" },
  minifyWhitespace: true,
  lineLimit: 200,
  banner: '(function (__chunk, require, __importMeta) { "use strict";',
  footer: "})",
  logLevel: "warning",
};

/** An esbuild plugin: the validators of a node's responses are compiled now, and not by each command. */
export async function precompiledResponses() {
  const { precompiledModule } = await tsImport("./client/responses/precompile.ts", import.meta.url);
  const contents = precompiledModule();
  const filter = /\/client\/responses\/compiled\.ts$/;
  return {
    name: "precompiled-responses",
    setup: (build) => build.onLoad({ filter }, ({ path }) => ({ contents, resolveDir: dirname(path) })),
  };
}

/**
 * esbuild would export through getters, which are slow to load and to call. No export changes later (test/tidy.test.ts), so an object will do.
 * A chunk has at most one `export`, its last statement.
 */
function withPlainExports(text) {
  return text.replace(/\bexport\s*\{([^}]*)\};\s*$/, (_, list) => {
    const members = list.replace(/([\w$]+)\s+as\s+([\w$]+)/g, "$2: $1");
    return `__chunk.exports = Object.defineProperty({${members}}, "__esModule", { value: true });`;
  });
}

/** The output files that an entry point imports, directly or not, and itself. */
function reachable(outputs, entry) {
  const found = new Set([entry]);
  for (const file of found) for (const { path, external } of outputs[file].imports) if (!external) found.add(path);
  return [...found];
}

/** Writes NAME.pack from the result of a split build that has `metafile` and `outputFiles`. `banner` defines `require`, which the launcher passes instead. */
export async function packProgram(outdir, name, { metafile, outputFiles }, banner) {
  const { writePack } = await tsImport("./launcher/pack.ts", import.meta.url);
  const files = new Map(outputFiles.map((file) => [basename(file.path), file]));
  const entry = Object.keys(metafile.outputs).find((path) => basename(path) === `${name}.mjs`);
  const convert = async (path) => {
    const { text } = files.get(basename(path));
    const { code } = await transform(withPlainExports(text.replace(banner, "")), AS_FUNCTION);
    return [path === entry ? "./main.mjs" : `./${basename(path)}`, Buffer.from(code)];
  };
  const chunks = new Map(await Promise.all(reachable(metafile.outputs, entry).map(convert)));
  const hash = createHash("sha256");
  for (const code of chunks.values()) hash.update(code);
  writePack(join(outdir, `${name}.pack`), hash.digest("hex"), chunks);
}

export function makeCaches(root, outdir) {
  const call = ["--import", "tsx", "runtime/launcher/make-caches.ts", outdir];
  execFileSync(process.execPath, call, { cwd: root, stdio: "pipe" });
}
