// Encodes and decodes the source map in a bundle's last line (ECMA-426). Shared by the bundler, the guest and the test
// kit.

/**
 * Begins the comment. It is no `sourceMappingURL`: no runtime reads it, and a node that does not know it sees a
 * comment.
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

const DIGITS = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
const CONTINUES = 32;

function decodeNumbers(segment: string): number[] {
  const numbers: number[] = [];
  let value = 0;
  let shift = 0;
  for (const character of segment) {
    const digit = DIGITS.indexOf(character);
    value |= (digit & (CONTINUES - 1)) << shift;
    shift += 5;
    if ((digit & CONTINUES) !== 0) continue;
    numbers.push((value & 1) === 0 ? value >>> 1 : -(value >>> 1));
    value = 0;
    shift = 0;
  }
  return numbers;
}

function encodeNumber(number: number): string {
  let text = "";
  let rest = number < 0 ? (-number << 1) | 1 : number << 1;
  do {
    const digit = rest & (CONTINUES - 1);
    rest >>>= 5;
    text += DIGITS[rest === 0 ? digit : digit | CONTINUES];
  } while (rest !== 0);
  return text;
}

/** In the order of the bundle. Segments without a source are skipped. */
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
    const [columns = 0, sources, lines = 0, sourceColumns = 0] = decodeNumbers(segment);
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
  let text = "";
  let last: Mapping = { line: 0, column: 0, source: 0, sourceLine: 0, sourceColumn: 0 };
  for (const next of mappings) {
    const lines = next.line - last.line;
    text += lines === 0 && text !== "" ? "," : ";".repeat(lines);
    text += encodeNumber(lines === 0 ? next.column - last.column : next.column);
    text += encodeNumber(next.source - last.source);
    text += encodeNumber(next.sourceLine - last.sourceLine) + encodeNumber(next.sourceColumn - last.sourceColumn);
    last = next;
  }
  return text;
}

/** The bundle with its map. Not compressed: what zlib writes differs between machines, and a bundle must not. */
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
