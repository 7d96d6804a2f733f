// Parses hand-written JSON files, including UTF-16 and byte order marks, with errors that give line, column and cause.

import { parse } from "@humanwhocodes/momoa";
import { readText, TextError } from "./text.ts";

export class JsonError extends Error {
  override readonly name = "JsonError";
}

interface Place {
  readonly line: number;
  readonly column: number;
  readonly offset: number;
}

function isPlace(error: unknown): error is Place {
  return typeof error === "object" && error !== null && "line" in error && "column" in error && "offset" in error;
}

/** Locates the syntax error, which JSON.parse does not always do. */
function locateError(text: string): Place | undefined {
  try {
    parse(text);
    return undefined;
  } catch (error) {
    return isPlace(error) ? error : undefined;
  }
}

/** Guesses the mistake from the offending character. */
function cause(text: string, offset: number): string {
  const here = text.charAt(offset);
  const before = text.slice(0, offset).trimEnd().at(-1) ?? "";
  if (text.slice(offset + 1).trim() === "" && !/[}\]]/.test(here)) return "the text ends too early";
  if (here === "/" || here === "#") return "JSON has no comments";
  if (here === "'") return "strings need double quotes";
  if (/[}\]]/.test(here) && before === ",") return "there is an extra comma before it";
  if (here === '"' && /[\w"}\]]/.test(before)) return "a comma is missing before it";
  if (/[A-Za-z_]/.test(here)) return "keys and strings need double quotes";
  return `${JSON.stringify(here)} does not belong here`;
}

/** @throws JsonError with line and column */
export function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch (error) {
    if (text.trim() === "") throw new JsonError("it is empty");
    const place = locateError(text);
    if (place === undefined) throw new JsonError(error instanceof Error ? error.message : String(error));
    throw new JsonError(`line ${place.line}, column ${place.column}: ${cause(text, place.offset)}`);
  }
}

/** @throws JsonError for invalid JSON or an invalid encoding */
export function readJson(bytes: Uint8Array, maxBytes: number): unknown {
  try {
    return parseJson(readText(bytes, maxBytes));
  } catch (error) {
    if (error instanceof TextError) throw new JsonError(`it ${error.message}`);
    throw error;
  }
}
