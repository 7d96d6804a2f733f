// Sanitises untrusted text, so that it cannot inject terminal escapes or forge log lines.

/**
 * Replaces each line break, and the whitespace around it, with a space. Runs in linear time, because the input may be
 * hostile.
 */
export function joinLines(text: string): string {
  return text.replace(/\s+/g, (blanks) => (/[\r\n]/.test(blanks) ? " " : blanks));
}

/** Control characters, bidirectional overrides and unpaired surrogates. */
const UNSAFE_CHARACTERS = /[\p{Cc}\p{Cs}\p{Zl}\p{Zp}\u061c\u200e\u200f\u202a-\u202e\u2066-\u2069\ufffe\uffff]/gu;

export function plainText(text: string): string {
  return text.replace(UNSAFE_CHARACTERS, "\ufffd");
}

/** Writes unsafe characters, except line feeds and tabs, as `\u001b`. JSON thereby keeps its value. */
export function escapeControls(text: string): string {
  return text.replace(UNSAFE_CHARACTERS, (character) =>
    character === "\n" || character === "\t"
      ? character
      : `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`,
  );
}

/** Formats a list with one line for each entry, so that no value with a line break passes for another entry. */
export function asLines(entries: readonly string[]): string {
  return entries.map((entry) => `${entry.replace(/[\r\n]+/g, " ")}\n`).join("");
}

/** Input beyond this is ignored: a plugin's text may be very long. */
const MAX_INPUT_CHARACTERS = 16_384;

/** Sanitises text and truncates it to one line of at most `limit` characters. */
export function oneLine(text: string, limit = 600): string {
  const seen = text.slice(0, MAX_INPUT_CHARACTERS);
  const line = plainText(joinLines(seen).replaceAll("\t", " ")).trim();
  return line.length <= limit && seen.length === text.length ? line : `${line.slice(0, limit)}…`;
}
