// Building blocks of TypeBox schemas.

import * as Type from "typebox";

/** The schema of an object that has no other members. */
export function closed<Members extends Type.TProperties>(
  members: Members,
  options: Type.TObjectOptions = {},
): Type.TObject<Members> {
  return Type.Object(members, { additionalProperties: false, ...options });
}
