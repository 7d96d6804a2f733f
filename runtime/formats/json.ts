// Parses hand-written JSON files, with errors that give the line and the column.

import { parse } from "@humanwhocodes/momoa";
import { readText, TextError } from "./text.ts";

export class JsonError extends Error {
  override readonly name = "JsonError";
}

interface Place {
  readonly line: number;
  readonly column: number;
}

function isPlace(error: unknown): error is Place {
  return typeof error === "object" && error !== null && "line" in error && "column" in error;
}

/** JSON.parse does not always give the place of an error. It quotes the text instead, which may hold a secret. */
function locateError(text: string): Place | undefined {
  try {
    parse(text);
    return undefined;
  } catch (error) {
    return isPlace(error) ? error : undefined;
  }
}

/** @throws JsonError with line and column, and without any part of the text */
export function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    if (text.trim() === "") throw new JsonError("it is empty");
    const place = locateError(text);
    const where = place === undefined ? "" : `line ${place.line}, column ${place.column}: `;
    throw new JsonError(`${where}syntax error (JSON needs double quotes, and has no comments or trailing commas)`);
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
