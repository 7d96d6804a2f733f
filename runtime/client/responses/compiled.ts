// All that a connection needs of the control API's schemas. In the built programs, the output of precompile.ts takes
// the place of this file, so that a command loads neither the schemas nor TypeBox.

import { Compile } from "typebox/schema";
import { type Shape, shapeOf } from "../../protocol/control/shape.ts";
import { RESPONSE_SCHEMAS } from "./schemas.ts";

export { API_LIMITS, API_VERSION, REFUSAL_ID } from "../../protocol/control/schema.ts";

export interface CompiledSchema {
  readonly shape: () => Shape | undefined;
  readonly check: (value: unknown) => boolean;
}

/**
 * A compiler for each name in `RESPONSE_SCHEMAS`. Schemas are compiled on demand, because a command needs only a few.
 */
export const COMPILERS: ReadonlyMap<string, () => CompiledSchema> = new Map(
  [...RESPONSE_SCHEMAS].map(([name, schema]) => [
    name,
    () => {
      const validator = Compile(schema);
      return { shape: () => shapeOf(schema), check: (value) => validator.Check(value) };
    },
  ]),
);
