// Runs TypeBox's compiler at build time, and writes its output as a module with the exports of compiled.ts. See
// docs/internals/optimisations.md.

import type { TSchema } from "typebox";
import { Build } from "typebox/schema";
import { isRecord } from "../../kernel/objects.ts";
import { type Shape, shapeOf } from "../../protocol/control/shape.ts";
import { isElement } from "../../protocol/peer/element.ts";
import * as compiled from "./compiled.ts";
import { RESPONSE_SCHEMAS } from "./schemas.ts";

/** Of the helpers that TypeBox's code may use, only `Guard` is imported below. */
const OTHER_HELPERS = /\b(Hashing|CheckContext)\b/;

/** A value that TypeBox's code refers to: a pattern, or the function of a `Type.Refine`. */
function externalSource(name: string, value: unknown): string {
  if (value instanceof RegExp) return String(value);
  if (isRecord(value) && value["check"] === isElement) return "{ check: isElement }";
  throw new Error(
    `The schema of "${name}" has a refinement or format that precompile.ts does not import. Add it there.`,
  );
}

/** An expression that builds the shape. It is far shorter than the schema. */
function shapeSource(shape: Shape | undefined): string {
  if (shape === undefined) return "undefined";
  if (shape.type === "enum") return `oneOf(...${JSON.stringify(shape.values)})`;
  if (shape.type === "union") return `either(${shape.variants.map(shapeSource).join()})`;

  const members = [...shape.members].map(([name, inner]) => `${JSON.stringify(name)}: ${shapeSource(inner)}`).join();
  return shape.isClosed ? `closed({${members}})` : `open({${members}})`;
}

function compilerSource(name: string, schema: TSchema): string {
  const build = Build(schema);
  const functions = build.Functions().join(";\n");
  if (build.UseUnevaluated() || OTHER_HELPERS.test(functions))
    throw new Error(
      `The schema of "${name}" needs a helper of TypeBox that precompile.ts does not import. Add it there.`,
    );
  const { identifier, variables } = build.External();
  return `() => {
const ${identifier} = [${variables.map((value) => externalSource(name, value)).join(", ")}];
${functions};
return { shape: () => ${shapeSource(shapeOf(schema))}, check: (value) => ${build.Entry()} };
}`;
}

/** Its imports are relative to this directory. */
export function precompiledModule(): string {
  const { COMPILERS: _, ...constants } = compiled;
  const compilers = [...RESPONSE_SCHEMAS].map(([name, schema]) => `["${name}", ${compilerSource(name, schema)}]`);
  return [
    'import { Guard } from "typebox/guard";',
    'import { closed, either, oneOf, open } from "../../protocol/control/shape.ts";',
    'import { isElement } from "../../protocol/peer/element.ts";',
    ...Object.entries(constants).map(([name, value]) => `export const ${name} = ${JSON.stringify(value)};`),
    `export const COMPILERS = new Map([${compilers.join(",\n")}]);`,
  ].join("\n");
}
