// The TypeBox builders that parameters need. Re-exporting all of TypeBox would add 190 kB to every plugin.

import * as TypeBox from "typebox";

/**
 * Builds parameter schemas: `Type.Object({ port: Type.Integer({ default: 80 }) })`. See also Secret, Duration and
 * Words.
 */
export const Type = {
  Array: TypeBox.Array,
  Boolean: TypeBox.Boolean,
  Enum: TypeBox.Enum,
  Integer: TypeBox.Integer,
  Literal: TypeBox.Literal,
  Null: TypeBox.Null,
  Number: TypeBox.Number,
  Object: TypeBox.Object,
  Optional: TypeBox.Optional,
  String: TypeBox.String,
  Union: TypeBox.Union,
};
