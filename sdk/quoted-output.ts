// Quotes the output of a service in a message. The node recognises this form, and shows the quote only to
// administrators (runtime/model/secrets.ts).

/** Bounds what a failure adds to the CIB. */
const QUOTED_CHARACTERS = 400;

/** Removes the escape sequences that colour a text. */
export function withoutColours(text: string): string {
  // biome-ignore lint/suspicious/noControlCharactersInRegex: taking them out is the purpose
  return text.replace(/\u001b\[[0-9;]{0,32}m/g, "");
}

/** A text as it appears within a quote. */
export function asQuoted(text: string): string {
  return withoutColours(text)
    .replace(/[\s\p{Cc}]+/gu, " ")
    .replaceAll("`", "'")
    .trim();
}

/**
 * Quotes the end of a service's `output` in a message. Returns a one-line clause to append to a sentence, or "" if
 * there is no output. Read-only users do not see the quote.
 */
export function quotedOutput(output: string): string {
  const line = asQuoted(output);
  if (line === "") return "";

  // Drop the word that the cut divides, because it may be the tail of a secret.
  const end = line.length <= QUOTED_CHARACTERS ? line : `…${line.slice(-QUOTED_CHARACTERS).replace(/^\S* /, " ")}`;
  return `; its last output: \`${end}\``;
}
