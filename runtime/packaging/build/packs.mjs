// Converts the chunks (esbuild's output files) of a program from ES modules to CommonJS functions, and writes them to
// one archive, the pack. runtime/launcher/ starts a program quickly from its pack. See docs/internals/optimisations.md.

import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { mkdirSync, writeFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { transform } from "esbuild";
import { tsImport } from "tsx/esm/api";

const AS_FUNCTION = {
  format: "cjs",
  platform: "neutral",
  target: "node20.20",
  supported: { "dynamic-import": false },
  define: { "import.meta": "__importMeta", __ld: "require" },
  minifyWhitespace: true,
  lineLimit: 200,
  banner: '(function (__chunk, require, __importMeta) { "use strict";',
  footer: "})",
  sourcemap: "external",
  sourcesContent: false,
  logLevel: "warning",
};

/** An esbuild plugin: the validators of a node's responses are compiled now, and not by each command. */
export async function precompiledResponses() {
  const { precompiledModule } = await tsImport("../../client/responses/precompile.ts", import.meta.url);
  const contents = precompiledModule();
  const filter = /\/client\/responses\/compiled\.ts$/;
  return {
    name: "precompiled-responses",
    setup: (build) => build.onLoad({ filter }, ({ path }) => ({ contents, resolveDir: dirname(path) })),
  };
}

/**
 * Rewrites a chunk's `export`, its last statement, to a plain object. esbuild would export through getters, which are
 * slow to load and to call. An object is enough, because no export is ever reassigned (test/tidy.test.ts).
 */
function withPlainExports(text) {
  return text.replace(/\bexport\s*\{([^}]*)\};\s*$/, (_, list) => {
    const members = list.replace(/([\w$]+)\s+as\s+([\w$]+)/g, "$2: $1");
    return `__chunk.exports = Object.defineProperty({${members}}, "__esModule", { value: true });`;
  });
}

/**
 * Rewrites imports from other chunks to variables. esbuild would look an import up at each use, which is slower and
 * takes more source and bytecode. `__ld` later becomes `require`; the short name keeps the length of the text, and so
 * the source map, unchanged.
 */
function withPlainImports(text) {
  return text.replace(/\bimport(?:(\{[^}]*\})from)?("\.\/chunk-\w+\.mjs")/g, (_, list, chunk) => {
    const variables = list === undefined ? "" : `var${list.replace(/(?<=[\w$]\s)as(?=\s)/g, ": ")}=`;
    return `${variables}__ld(${chunk})`;
  });
}

/**
 * Moves esbuild's line breaks out of error codes such as "not-found", so that a search of the pack finds them. The next
 * line is then a few columns off its source map.
 */
function withWholeCodes(text) {
  return text.replace(/(?<="[a-z0-9-]+)\\\n([a-z0-9-]+)(?=")/g, "$1\\\n");
}

/** Converts a chunk to a function. `banner` defines `require`, which the launcher passes instead. */
function convertChunk(text, map, banner) {
  const source = withPlainImports(withPlainExports(text.replace(banner, banner.replace(/.+/g, ""))));
  const mapComment = `//# sourceMappingURL=data:application/json;base64,${Buffer.from(map).toString("base64")}`;
  return transform(`${source}\n${mapComment}`, AS_FUNCTION);
}

/** Writes NAME.pack from the output files of a split build, and the source map of each chunk into maps/. */
export async function packProgram(outdir, name, outputFiles, banner) {
  const { writePack } = await tsImport("../../launcher/pack.ts", import.meta.url);
  const texts = new Map(outputFiles.map(({ path, text }) => [basename(path), text]));
  const mapDirectory = join(outdir, "maps");
  mkdirSync(mapDirectory, { recursive: true });

  const convert = async (file) => {
    const { code, map } = await convertChunk(texts.get(file), texts.get(`${file}.map`), banner);
    writeFileSync(join(mapDirectory, `${file}.map`), map);
    return [`./${file}`, Buffer.from(withWholeCodes(code))];
  };
  const chunks = new Map(await Promise.all([...texts.keys()].filter((file) => file.endsWith(".mjs")).map(convert)));

  const hash = createHash("sha256");
  for (const code of chunks.values()) hash.update(code);
  writePack(join(outdir, `${name}.pack`), hash.digest("hex"), chunks);
}

export function makeCaches(root, outdir) {
  const call = ["--import", "tsx", "runtime/launcher/make-caches.ts", outdir];
  execFileSync(process.execPath, call, { cwd: root, stdio: "pipe" });
}
