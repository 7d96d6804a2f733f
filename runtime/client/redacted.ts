// Redacts the free text in responses. Nodes of older releases send and store such text unredacted.

import { isRecord } from "../kernel/objects.ts";

type Clean = (text: string) => string;

/** Members that hold sentences, or lists of them. Names and codes stay whole, even where a password equals one. */
const FREE_TEXT = /^(?:text|reason|what|why|error|lastDrop|problems?|\w+Problems?)$/;

/** A copy of an answer with its sentences redacted. A CIB in it has its own redaction, and is passed on as it is. */
export function withRedactedTexts<Answer extends object>(response: Answer, clean: Clean): Answer {
  const copy = { ...response };
  for (const [name, value] of Object.entries(response))
    if (name !== "cib") Reflect.set(copy, name, redacted(value, FREE_TEXT.test(name), clean));
  return copy;
}

function redacted(value: unknown, isFreeText: boolean, clean: Clean): unknown {
  if (typeof value === "string") return isFreeText ? clean(value) : value;
  if (Array.isArray(value)) return value.map((item) => redacted(item, isFreeText, clean));
  return isRecord(value) ? withRedactedTexts(value, clean) : value;
}
