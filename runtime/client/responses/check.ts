// Validates the lines and results that a node sends against the schemas of the control API.

import { assert } from "../../kernel/assert.ts";
import type { ApiMethod, ApiResult } from "../../protocol/control/schema.ts";
import { narrow, type Shape } from "../../protocol/control/shape.ts";
import { COMPILERS, type CompiledSchema } from "./compiled.ts";
import type { Lines } from "./schemas.ts";

const compiled = new Map<string, CompiledSchema>();
const shapes = new Map<string, Shape | undefined>();

function compiledSchema(name: keyof Lines | ApiMethod): CompiledSchema {
  const found = compiled.get(name) ?? COMPILERS.get(name)?.();
  assert(found !== undefined, `"${name}" has a schema`);
  compiled.set(name, found);
  return found;
}

export function isLine<Kind extends keyof Lines>(kind: Kind, value: unknown): value is Lines[Kind] {
  return compiledSchema(kind).check(value);
}

export function isResult<Method extends ApiMethod>(method: Method, value: unknown): value is ApiResult<Method> {
  return compiledSchema(method).check(value);
}

/** A newer node may send members that this release does not know. This drops them. */
export function knownPartOf(name: "push" | ApiMethod, value: unknown): unknown {
  if (!shapes.has(name)) shapes.set(name, compiledSchema(name).shape());
  return narrow(shapes.get(name), value);
}
