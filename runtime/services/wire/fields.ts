// Building blocks of the schemas of messages. runtime/kernel/limits.ts has their limits.
//
// The schemas of this directory are the source of the services' types. The services import them only as types, so they
// are loaded only by code that validates.

import * as Type from "typebox";
import type { RefusalCode } from "../../kernel/error-codes.ts";
import { DOCUMENT_LIMITS, MESSAGE_LIMITS } from "../../kernel/limits.ts";
import { closed, type Immutable } from "../../model/values/schema.ts";

/** The read-only type that a schema describes. */
export type Infer<Schema extends Type.TSchema> = Immutable<Type.Static<Schema>>;

export const count = Type.Integer({ minimum: 0, maximum: Number.MAX_SAFE_INTEGER });
export const milliseconds = Type.Number({ minimum: 0, maximum: Number.MAX_SAFE_INTEGER });
export const nodeId = Type.Integer({ minimum: 1, maximum: 2 ** 31 - 1 });
export const incarnation = count;
export const id = Type.String({ minLength: 1, maxLength: MESSAGE_LIMITS.idCharacters });
export const refusalCode = Type.Unsafe<RefusalCode>(id);
/** A name from the CIB, or one built from such names. The CIB has checked it, perhaps under an earlier release. */
export const cibName = Type.String();
export const text = Type.String({ maxLength: MESSAGE_LIMITS.textCharacters });
export const value = Type.String({ maxLength: DOCUMENT_LIMITS.valueCharacters });
/** Null removes the attribute. */
export const attributeValue = Type.Union([value, Type.Null()]);
export const parameters = Type.Record(Type.String(), Type.String());
export const onlyTrue = Type.Optional(Type.Literal(true));

export function literals<const Word extends string>(...words: Word[]): Type.TUnsafe<Word> {
  return Type.Unsafe<Word>(Type.Union(words.map((word) => Type.Literal(word))));
}

export function message<const Name extends string, Members extends Type.TProperties>(type: Name, members: Members) {
  return closed({ type: Type.Literal(type), ...members });
}
