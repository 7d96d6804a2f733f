// Parses hand-written JSON files, with errors that give the line and the column.

import { readText, TextError } from "./text.ts";

export class JsonError extends Error {
  override readonly name = "JsonError";
}

/** This message of JSON.parse has no position. It quotes the text instead, which may hold a secret. */
const UNEXPECTED_TOKEN = "Unexpected token";

function errorIn(text: string): string {
  try {
    JSON.parse(text);
    return "";
  } catch (error) {
    return error instanceof Error ? error.message : String(error);
  }
}

/** Finds the token by bisection: it ends the shortest beginning of the text that has this error. */
function offsetOfUnexpectedToken(text: string): number {
  let [good, bad] = [0, text.length];
  while (bad - good > 1) {
    const middle = (good + bad) >> 1;
    if (errorIn(text.slice(0, middle)).startsWith(UNEXPECTED_TOKEN)) bad = middle;
    else good = middle;
  }
  return good;
}

function describeError(text: string): string {
  const message = errorIn(text);
  const [, stated = message, position = text.length] = /^(.*?)(?: in JSON)? at position (\d+)/.exec(message) ?? [];
  const isToken = message.startsWith(UNEXPECTED_TOKEN);
  const lines = text.slice(0, isToken ? offsetOfUnexpectedToken(text) : Number(position)).split("\n");
  return `line ${lines.length}, column ${(lines.at(-1)?.length ?? 0) + 1}: ${isToken ? UNEXPECTED_TOKEN : stated}`;
}

/** @throws JsonError with line and column, and without any part of the text */
export function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    throw new JsonError(text.trim() === "" ? "it is empty" : describeError(text));
  }
}

/** Also accepts comments and trailing commas. They are blanked, which keeps the positions of errors. */
export function parseJsonWithComments(text: string): unknown {
  const blanked = (token: string): string => (token.startsWith('"') ? token : token.replace(/./g, " "));
  const withoutComments = text.replace(/"(?:[^"\\]|\\.)*"?|\/\/.*|\/\*[\s\S]*?(?:\*\/|$)/g, blanked);
  return parseJson(withoutComments.replace(/"(?:[^"\\]|\\.)*"?|,(?=\s*[}\]])/g, blanked));
}

/** The members of the object in a valid JSON text, with the offsets of their values. */
export function memberRanges(text: string): { key: unknown; start: number; end: number }[] {
  const members: { key: unknown; start: number; end: number }[] = [];
  let depth = 0;
  let [beforeLast, last] = ["", ""];
  for (const { 0: token, index } of text.matchAll(/"(?:[^"\\]|\\.)*"|[\w.+-]+|\S/g)) {
    if (depth === 1 && last === ":") members.push({ key: JSON.parse(beforeLast), start: index, end: index });
    const member = members.at(-1);
    const isInValue = depth > 1 || last === ":";
    if (member !== undefined && isInValue) member.end = index + token.length;

    if (token === "{" || token === "[") depth += 1;
    if (token === "}" || token === "]") depth -= 1;
    [beforeLast, last] = [last, token];
  }
  return members;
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
