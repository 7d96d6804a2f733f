// Runs TypeBox's compiler at build time, and writes its output as a module with the exports of compiled.ts. See
// docs/internals/optimisations.md.

import type { TSchema } from "typebox";
import { Build } from "typebox/schema";
import { isRecord } from "../../kernel/objects.ts";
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
return { schema: JSON.parse(${JSON.stringify(JSON.stringify(schema))}), check: (value) => ${build.Entry()} };
}`;
}

/** Its imports are relative to this directory. */
export function precompiledModule(): string {
  const { COMPILERS: _, ...constants } = compiled;
  const compilers = [...RESPONSE_SCHEMAS].map(([name, schema]) => `["${name}", ${compilerSource(name, schema)}]`);
  return [
    'import { Guard } from "typebox/guard";',
    'import { isElement } from "../../protocol/peer/element.ts";',
    ...Object.entries(constants).map(([name, value]) => `export const ${name} = ${JSON.stringify(value)};`),
    `export const COMPILERS = new Map([${compilers.join(",\n")}]);`,
  ].join("\n");
}
