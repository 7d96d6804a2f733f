// Adds a reduced source map to a bundle, so that errors name the author's file and line on a node that has only the
// bundle.
//
// The plugin's own files keep their text and every position, libraries keep file and line, and Systole's code keeps
// nothing.

import { isAbsolute, relative } from "node:path";
import { MAX_BUNDLE_BYTES } from "./limits.ts";
import {
  appendMap,
  type BundleMap,
  decodeMappings,
  encodeMappings,
  isOwnSource,
  type Mapping,
  parseMap,
  SYSTOLE_SOURCE,
} from "./mappings.ts";

/**
 * The longest file whose text is kept. A longer one was generated: it would double the bundle, and nobody would read
 * it.
 */
const MAX_TEXT_CHARACTERS = 128 * 1024;

/** Levels of detail, highest first. A map is reduced until the bundle fits its size limit. */
const DETAILS = ["texts and libraries", "texts", "positions"] as const;
type Detail = (typeof DETAILS)[number];

/** The name of a source in the bundle's map. It never depends on where the directory is. */
function nameOf(source: string, directory: string): string {
  const path = isAbsolute(source) ? relative(directory, source) : source;
  const isVirtual = /^[\w-]+:|^<|^\(disabled\)/.test(path);
  return isVirtual || path.startsWith("../") ? SYSTOLE_SOURCE : path;
}

/**
 * Reduces a map. All mappings of the plugin's own files are kept. In other code, a mapping is kept only where the file
 * or line changes.
 */
function reduced(full: BundleMap, directory: string, detail: Detail): BundleMap {
  const names = full.sources.map((source) => nameOf(source, directory));
  const own = names.map(isOwnSource);
  const indexes = new Map<string, number>();
  const sourcesContent: (string | null)[] = [];
  const kept: Mapping[] = [];

  for (const mapping of decodeMappings(full.mappings)) {
    const isOwn = own[mapping.source] === true;
    const name = (isOwn || detail === "texts and libraries" ? names[mapping.source] : undefined) ?? SYSTOLE_SOURCE;
    if (!indexes.has(name)) {
      indexes.set(name, indexes.size);
      const text = full.sourcesContent[mapping.source] ?? "";
      const hasText = isOwn && detail !== "positions" && !name.endsWith(".json") && text.length <= MAX_TEXT_CHARACTERS;
      sourcesContent.push(hasText ? text.replaceAll("\r\n", "\n") : null);
    }

    const source = indexes.get(name) ?? 0;
    const sourceLine = name === SYSTOLE_SOURCE ? 0 : mapping.sourceLine;
    const last = kept.at(-1);
    if (isOwn) kept.push({ ...mapping, source });
    else if (last?.line !== mapping.line || last.source !== source || last.sourceLine !== sourceLine)
      kept.push({ ...mapping, source, sourceLine, sourceColumn: 0 });
  }
  return { version: 3, sources: [...indexes.keys()], sourcesContent, mappings: encodeMappings(kept) };
}

/** Appends a reduced form of `map`, esbuild's source map of `code`. `directory` is the plugin's directory. */
export function withSourceMap(code: string, map: string, directory: string): string {
  const full = parseMap(map);
  if (full === undefined) return code;
  for (const detail of DETAILS) {
    const bundle = appendMap(code, reduced(full, directory, detail));
    if (Buffer.byteLength(bundle) <= MAX_BUNDLE_BYTES) return bundle;
  }
  return code;
}
