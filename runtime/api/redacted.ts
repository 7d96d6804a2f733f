// Redacts free text in responses to read-only users. Nodes of older releases send and store such text unredacted.

import { isRecord } from "../kernel/objects.ts";
import type { AccountFile } from "../protocol/peer/node-report.ts";

type Redact = (text: string) => string;

/** Members that hold sentences, or lists of them. Names and codes stay intact, even where a password equals one. */
const FREE_TEXT = /^(?:text|reason|what|why|lastDrop|problems?|\w+Problems?)$/;

/** Returns a redacted copy. A CIB in it has its own redaction and is passed through. */
export function withRedactedTexts<Result extends object>(response: Result, redact: Redact): Result {
  const copy = { ...response };
  for (const [name, value] of Object.entries(response))
    if (name !== "cib") Reflect.set(copy, name, redacted(value, FREE_TEXT.test(name), redact));
  return copy;
}

function redacted(value: unknown, isFreeText: boolean, redact: Redact): unknown {
  if (typeof value === "string") return isFreeText ? redact(value) : value;
  if (Array.isArray(value)) return value.map((item) => redacted(item, isFreeText, redact));
  return isRecord(value) ? withRedactedTexts(value, redact) : value;
}

/** In structured files, redacts only the exit reasons: a password that equals a name must not damage them. */
export function redactedFile({ name, text }: AccountFile, redact: Redact): AccountFile {
  return { name, text: name === "log.txt" ? redact(text) : text.replace(/(?<= exit-reason=")[^"]*/g, redact) };
}
