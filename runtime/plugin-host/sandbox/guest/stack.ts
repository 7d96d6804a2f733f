// Translates stack traces of a bundle into the author's files. The map stays unread until a trace needs it.

import { codeFrame } from "../../package/code-frame.ts";
import {
  type BundleMap,
  decodeMappings,
  isOwnSource,
  type Mapping,
  parseMap,
  SYSTOLE_SOURCE,
} from "../../package/mappings.ts";

/** A frame as V8 writes it: indentation, script, line, column. */
const FRAME = /\n( +)at (?:[^\n(]* \(|async )?(\S+):(\d+):(\d+)\)?/g;
/** Scripts of the guest and of its runtime. */
const INTERNAL = /^(data:|ext:|node:|file:.*\[eval)/;

/** A position in a file of the plugin or of a library. */
export interface Position {
  /** `agent.ts:2:38`; in a library, without the column. */
  readonly text: string;
  readonly isOwn: boolean;
  /** The code around it, where the bundle has it. */
  frame(): string[];
}

export class Stacks {
  readonly #script: string;
  readonly #json: Buffer | undefined;
  #map: BundleMap | undefined;
  /**
   * Translated positions, by their position in the bundle. A failing monitor throws from the same position each time.
   */
  readonly #known = new Map<string, Position | undefined>();

  /** `script`: the bundle's name in traces. `json`: its source map. */
  constructor(script: string, json?: Buffer) {
    this.#script = script;
    this.#json = json;
  }

  /** The frames of a trace, innermost first, without those of Systole's code. */
  positions(stack: string): Position[] {
    return [...stack.matchAll(FRAME)].flatMap(([, , script, line, column]) =>
      script === this.#script ? (this.#position(Number(line), Number(column)) ?? []) : [],
    );
  }

  translate(text: string): string {
    if (this.#json === undefined || !text.includes(this.#script)) return text;
    return text.replace(FRAME, (frame: string, indent: string, script: string, line: string, column: string) => {
      if (script !== this.#script) return INTERNAL.test(script) ? "" : frame;
      const position = this.#position(Number(line), Number(column));
      return position === undefined ? "" : `\n${indent}at ${position.text}`;
    });
  }

  #position(line: number, column: number): Position | undefined {
    if (this.#json === undefined) return undefined;
    this.#map ??= parseMap(this.#json.toString());
    const key = `${line}:${column}`;
    if (this.#map !== undefined && !this.#known.has(key)) this.#known.set(key, lookUp(this.#map, line - 1, column - 1));
    return this.#known.get(key);
  }
}

function lookUp(map: BundleMap, line: number, column: number): Position | undefined {
  let found: Mapping | undefined;
  for (const mapping of decodeMappings(map.mappings)) {
    if (mapping.line > line || (mapping.line === line && mapping.column > column)) break;
    if (mapping.line === line) found = mapping;
  }
  const file = map.sources[found?.source ?? -1];
  if (found === undefined || file === undefined || file === SYSTOLE_SOURCE) return undefined;
  const sourceLine = found.sourceLine + 1;
  const sourceColumn = found.sourceColumn + 1;
  const source = map.sourcesContent[found.source];
  const isOwn = isOwnSource(file);
  return {
    text: isOwn ? `${file}:${sourceLine}:${sourceColumn}` : `${file}:${sourceLine}`,
    isOwn,
    frame: () => (typeof source === "string" ? codeFrame(source, sourceLine, sourceColumn) : []),
  };
}
