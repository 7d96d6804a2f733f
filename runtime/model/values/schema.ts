// Building blocks of TypeBox schemas.

import * as Type from "typebox";

/** The schema of an object that has no other members. */
export function closed<Members extends Type.TProperties>(
  members: Members,
  options: Type.TObjectOptions = {},
): Type.TObject<Members> {
  return Type.Object(members, { additionalProperties: false, ...options });
}

/** Deeply read-only version of a type that is derived from a schema. */
export type Immutable<T> = T extends Uint8Array | string
  ? T
  : T extends readonly (infer Item)[]
    ? readonly Immutable<Item>[]
    : T extends object
      ? { readonly [Key in keyof T]: Immutable<T[Key]> }
      : T;
