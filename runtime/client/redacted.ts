// Redacts the free text in responses. Stored histories and events can have such text unredacted.

import { isRecord } from "../kernel/objects.ts";

type Clean = (text: string) => string;

/**
 * The names of the JSON members that hold sentences, or lists of them. Names and codes are not redacted, even where a
 * password equals one of them.
 */
const FREE_TEXT = /^(?:text|reason|what|why|error|lastDrop|problems?|\w+Problems?)$/;
/** The members that hold sentences within a problem. Elsewhere, `cause` is a code. */
const PROBLEM_TEXT = new RegExp(`${FREE_TEXT.source}|^(?:title|message|cause|fix)$`);

/** A copy of an answer with its sentences redacted. A CIB in it has its own redaction, and is passed on as it is. */
export function withRedactedTexts<Answer extends object>(response: Answer, clean: Clean, texts = FREE_TEXT): Answer {
  const copy = { ...response };
  for (const [name, value] of Object.entries(response))
    if (name !== "cib") Reflect.set(copy, name, redacted(value, texts.test(name), clean));
  return copy;
}

function redacted(value: unknown, isFreeText: boolean, clean: Clean): unknown {
  if (typeof value === "string") return isFreeText ? clean(value) : value;
  if (Array.isArray(value)) return value.map((item) => redacted(item, isFreeText, clean));
  return isRecord(value) ? withRedactedTexts(value, clean, isFreeText ? PROBLEM_TEXT : FREE_TEXT) : value;
}
