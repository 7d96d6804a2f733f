// Validates and sanitizes CIB content.
//
// Every member must be able to decode a commit, so the document holds only what survives a round trip through XML, the
// wire format of any release, and the disk. Invalid configuration is refused. The status section is sanitized instead:
// a failed monitor must count whatever characters its reason contains.

import { DOCUMENT_LIMITS, MESSAGE_LIMITS } from "../limits.ts";
import type { Element } from "./element.ts";

const PROTOTYPE = "__proto__";
const NAME = /^[A-Za-z_][\w.:-]*$/;

export function isName(text: string): boolean {
  return text.length <= DOCUMENT_LIMITS.nameCharacters && text !== PROTOTYPE && NAME.test(text);
}

/** Not representable in XML 1.0: most control characters, lone surrogates and two noncharacters. */
// biome-ignore lint/suspicious/noControlCharactersInRegex: these are the ones to find
const INVALID_CHARACTER = /[\u{0}-\u{8}\u{b}\u{c}\u{e}-\u{1f}\u{fffe}\u{ffff}\p{Cs}]/u;
const INVALID_CHARACTERS = new RegExp(INVALID_CHARACTER.source, "gu");
/** ANSI colour sequences. */
// biome-ignore lint/suspicious/noControlCharactersInRegex: this is the one to find
const COLOUR = /\u001b\[[0-9;:]*m/g;

/** Returns an error message if the text is invalid. `what` is its subject: "The value of colour". */
export function validateValue(what: string, text: string): string | undefined {
  if (text.length > DOCUMENT_LIMITS.valueCharacters) {
    return `${what} is ${text.length} characters long; at most ${DOCUMENT_LIMITS.valueCharacters} are possible. Keep long texts in a file.`;
  }
  if (text === PROTOTYPE) return `${what} is "${PROTOTYPE}", which is reserved. Use another one.`;
  const found = INVALID_CHARACTER.exec(text)?.[0];
  if (found === undefined) return undefined;
  const code = (found.codePointAt(0) ?? 0).toString(16).toUpperCase().padStart(4, "0");
  return `${what} has a character that a CIB cannot hold (U+${code}, at position ${text.indexOf(found) + 1}). Remove it.`;
}

/** Strips colours and replaces other invalid characters with U+FFFD. */
export function sanitizeValue(text: string): string {
  const short =
    text.length <= DOCUMENT_LIMITS.valueCharacters ? text : `${text.slice(0, DOCUMENT_LIMITS.valueCharacters - 1)}…`;
  const clean = INVALID_CHARACTER.test(short) ? short.replace(COLOUR, "").replace(INVALID_CHARACTERS, "\ufffd") : short;
  return clean === PROTOTYPE ? `(${PROTOTYPE})` : clean;
}

/** Sanitizes and truncates free text, such as the who, why or reason of a change. */
export function sanitizeMessage(text: string): string {
  const clean = sanitizeValue(text.slice(0, MESSAGE_LIMITS.textCharacters));
  return clean.length < MESSAGE_LIMITS.textCharacters
    ? clean
    : `${sanitizeValue(text.slice(0, MESSAGE_LIMITS.textCharacters - 1))}…`;
}

/** Sanitizes all attribute values of a tree. Returns the same object if it is valid already. */
export function sanitizeElement(element: Element): Element {
  const attributes = sanitizeAttributes(element.attributes);
  const children = element.children.map(sanitizeElement);
  const same = attributes === element.attributes && children.every((child, at) => child === element.children[at]);
  return same ? element : { name: element.name, attributes, children };
}

export function sanitizeAttributes<Value extends string | null>(
  attributes: Readonly<Record<string, Value>>,
): Readonly<Record<string, Value | string>> {
  let clean: Record<string, Value | string> | undefined;
  for (const name in attributes) {
    const value = attributes[name];
    if (typeof value !== "string" || sanitizeValue(value) === value) continue;
    clean ??= { ...attributes };
    clean[name] = sanitizeValue(value);
  }
  return clean ?? attributes;
}

/** Returns an error message if the tree is invalid. `level` is the element's depth; the root is 1. */
export function validateElement(element: Element, level: number): string | undefined {
  const { name, attributes } = element;
  const problem = validateDepth(name, level) ?? validateName(name) ?? validateAttributes(name, attributes);
  if (problem !== undefined) return problem;
  for (const child of element.children) {
    const below = validateElement(child, level + 1);
    if (below !== undefined) return below;
  }
  return undefined;
}

export function validateDepth(name: string, level: number): string | undefined {
  return level > DOCUMENT_LIMITS.depth
    ? `<${name}> would be nested more than ${DOCUMENT_LIMITS.depth} levels deep. Reduce the nesting.`
    : undefined;
}

/** Returns an error message if a name or value is invalid. A null value stands for a removal, and is valid. */
export function validateAttributes(
  element: string,
  attributes: Readonly<Record<string, string | null>>,
): string | undefined {
  let count = 0;
  for (const name in attributes) {
    count += 1;
    const value = attributes[name];
    const problem = validateName(name) ?? (value == null ? undefined : validateValue(`${name} of <${element}>`, value));
    if (problem !== undefined) return problem;
  }
  return count > DOCUMENT_LIMITS.attributes
    ? `<${element}> cannot have more than ${DOCUMENT_LIMITS.attributes} attributes.`
    : undefined;
}

export function validateName(name: string): string | undefined {
  if (isName(name)) return undefined;
  const shown = JSON.stringify(name.slice(0, 80));
  return `${shown} cannot be the name of an element or attribute. Use letters, digits, ".", "-" and "_", with a letter first.`;
}
