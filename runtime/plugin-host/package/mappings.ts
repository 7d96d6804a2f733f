// Encodes and decodes the source map in a bundle's last line (ECMA-426). Shared by the bundler, the guest and the test
// kit.

import { decode, encode, type SourceMapLine } from "@jridgewell/sourcemap-codec";

/**
 * The beginning of the comment with the map. Unlike `sourceMappingURL`, no runtime reads it, and a node that does not
 * know it sees only a comment.
 */
const MARK = "\n//# systole-map=";

/** The name of all code that is neither the plugin's nor a library's. */
export const SYSTOLE_SOURCE = "systole:sdk";

/** A source map of version 3. Only the plugin's own files have their text. */
export interface BundleMap {
  readonly version: 3;
  readonly sources: readonly string[];
  readonly sourcesContent: readonly (string | null)[];
  readonly mappings: string;
}

/** Maps a bundle position to a source position. All numbers count from 0. */
export interface Mapping {
  readonly line: number;
  readonly column: number;
  readonly source: number;
  readonly sourceLine: number;
  readonly sourceColumn: number;
}

/**
 * Decodes mappings in the order of the bundle, and skips segments without a source. It decodes one segment at a time,
 * because a whole map could exceed a guest's memory limit.
 */
export function* decodeMappings(mappings: string): Generator<Mapping> {
  let line = 0;
  let column = 0;
  let source = 0;
  let sourceLine = 0;
  let sourceColumn = 0;
  for (const [segment] of mappings.matchAll(/;|[^,;]+/g)) {
    if (segment === ";") {
      line += 1;
      column = 0;
      continue;
    }
    const [columns = 0, sources, lines = 0, sourceColumns = 0] = decode(segment)[0]?.[0] ?? [];
    column += columns;
    if (sources === undefined) continue;
    source += sources;
    sourceLine += lines;
    sourceColumn += sourceColumns;
    yield { line, column, source, sourceLine, sourceColumn };
  }
}

/** `mappings` must be in the order of the bundle. */
export function encodeMappings(mappings: Iterable<Mapping>): string {
  const lines: SourceMapLine[] = [];
  for (const { line, column, source, sourceLine, sourceColumn } of mappings) {
    while (lines.length <= line) lines.push([]);
    lines[line]?.push([column, source, sourceLine, sourceColumn]);
  }
  return encode(lines);
}

/** Appends the map to the code. It is not compressed: zlib's output differs between machines, and a bundle must not. */
export function appendMap(code: string, map: BundleMap): string {
  return `${code.trimEnd()}${MARK}${Buffer.from(JSON.stringify(map)).toString("base64")}\n`;
}

/** A bundle's code, and the JSON of its map where it has one. */
export function splitMap(bundle: string): { readonly code: string; readonly map?: Buffer } {
  const at = bundle.lastIndexOf(MARK);
  const encoded = at < 0 ? "" : bundle.slice(at + MARK.length).trimEnd();
  if (encoded === "" || /[^A-Za-z0-9+/=]/.test(encoded)) return { code: bundle };
  return { code: bundle.slice(0, at + 1), map: Buffer.from(encoded, "base64") };
}

/** Undefined if the JSON is no source map. */
export function parseMap(json: string): BundleMap | undefined {
  try {
    const { sources, sourcesContent, mappings }: Record<string, unknown> = JSON.parse(json);
    if (!Array.isArray(sources) || typeof mappings !== "string") return undefined;
    const texts: readonly unknown[] = Array.isArray(sourcesContent) ? sourcesContent : [];
    const textOrNull = (text: unknown): string | null => (typeof text === "string" ? text : null);
    return { version: 3, sources: sources.map(String), sourcesContent: texts.map(textOrNull), mappings };
  } catch {
    return undefined;
  }
}

/** Whether a source of a bundle's map is a file that the plugin's author wrote. */
export function isOwnSource(source: string): boolean {
  return source !== SYSTOLE_SOURCE && !/(^|\/)node_modules\//.test(source);
}
