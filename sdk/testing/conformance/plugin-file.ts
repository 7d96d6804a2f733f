// Recognizes a sandboxed plugin by its source text, because the file must not run before that is known.

import { existsSync, readFileSync, statSync } from "node:fs";
import { dirname, resolve } from "node:path";

const DEFAULT_EXPORT = /\bexport\s+default\b|\bexport\s*\{[^}]*\bdefault\b/;
const FORWARDED_DEFAULT = /\bexport\s*\{\s*default\s*\}\s*from\b/;
const SANDBOXED_DEFINITION = /\bdefine(ResourceAgent|Daemon|FenceDevice|AlertSink|Arbiter)\b/;
const SDK_IMPORT = /^import\s[^"']*["']systole\/sdk["']/m;
const TRANSPORT_DEFINITION = /\bdefineTransport\b/;
const CONFIGURATION_IMPORT = /\bfrom\s*["']systole\/config["']/;
const TEST_IMPORT = /\bfrom\s*["'](systole\/(sdk\/)?testing|node:test)["']/;
const IMPORT = /(?<=\bfrom\s*["'])[^"'\n]+(?=["'])/g;
const PATH_IMPORT = /\bfrom\s*["'](\.{0,2}\/[^"']+)["']/g;
const TEST_FILE = /\.test\.\w+$/;

/** Applies the import map of a project. */
type ImportMapper = (specifier: string, importer: string) => string;

function textOf(file: string, mapImport?: ImportMapper): string {
  const text = statSync(file, { throwIfNoEntry: false })?.isFile() === true ? readFileSync(file, "utf8") : "";
  return mapImport === undefined ? text : text.replace(IMPORT, (specifier) => mapImport(specifier, file));
}

/** The sources of a file and of its transitive imports of files, by path. */
function textsFrom(file: string, mapImport?: ImportMapper): Map<string, string> {
  const texts = new Map([[file, textOf(file, mapImport)]]);
  for (const [importer, text] of texts) {
    for (const [, specifier = ""] of text.matchAll(PATH_IMPORT)) {
      const path = resolve(dirname(importer), specifier);
      const found = [path, path.replace(/js$/, "ts"), `${path}.ts`].find(existsSync);
      if (found !== undefined && !texts.has(found)) texts.set(found, textOf(found, mapImport));
    }
  }
  return texts;
}

function definesPlugin(text: string): boolean {
  return SDK_IMPORT.test(text) && SANDBOXED_DEFINITION.test(text);
}

/** The test file next to a plugin, or the file itself if it is a test. */
export function testBeside(file: string): string | undefined {
  if (TEST_FILE.test(file)) return file;
  const base = file.replace(/(\/mod)?\.\w+$/, "");
  return [".test.ts", ".test.mts", ".test.mjs", ".test.js"].map((end) => `${base}${end}`).find(existsSync);
}

/** Classifies the default export by the source text. */
export function defaultExportOf(file: string): "nothing" | "transport" | "other" {
  if (!DEFAULT_EXPORT.test(textOf(file))) return "nothing";
  const all = [...textsFrom(file).values()].join("\n");
  return TRANSPORT_DEFINITION.test(all) && !SANDBOXED_DEFINITION.test(all) ? "transport" : "other";
}

/**
 * Whether a file exports a sandboxed plugin. A file that imports test code is a test fixture instead, unless it has a
 * test file beside it.
 */
export function isPluginFile(file: string, mapImport?: ImportMapper): boolean {
  if (!/\.m?[jt]s$/.test(file) || TEST_FILE.test(file) || file.includes("/node_modules/")) return false;
  const text = textOf(file, mapImport);
  if (!DEFAULT_EXPORT.test(text) || CONFIGURATION_IMPORT.test(text)) return false;
  const texts = [...textsFrom(file, mapImport).values()];
  if (testBeside(file) !== undefined) return texts.some(definesPlugin);
  // A mock may import the plugin and export something else by default. So ignore imported files with a default export
  // of their own, unless this file forwards it.
  const isOwn = (source: string): boolean =>
    source === text || FORWARDED_DEFAULT.test(text) || !DEFAULT_EXPORT.test(source);
  return texts.filter(isOwn).some(definesPlugin) && !texts.some((source) => TEST_IMPORT.test(source));
}

/** The plugin files among the transitive static imports of a test. */
export function importedPluginFiles(test: string, mapImport: ImportMapper): string[] {
  return [...textsFrom(test, mapImport).keys()].filter((file) => file !== test && isPluginFile(file, mapImport));
}
