// The harm that each mutant could do, as judged from its code before the kits ran. The criteria are in
// docs/internals/soaks.md.

import { readFileSync } from "node:fs";
import { join } from "node:path";
import Type, { type Static } from "typebox";
import { Value } from "typebox/value";

export const LABELS_FILE = join(import.meta.dirname, "labels.json");
export const HARMS = ["double-run", "false-off", "unnoticed-failure"] as const;

const Label = Type.Object({ harm: Type.Enum([...HARMS, "none"]), reason: Type.String({ minLength: 1 }) });
export type Label = Static<typeof Label>;

/** By the mutant's id. */
export function readLabels(): Readonly<Record<string, Label>> {
  const labels: unknown = JSON.parse(readFileSync(LABELS_FILE, "utf8"));
  const schema = Type.Record(Type.String(), Label);
  if (Value.Check(schema, labels)) return labels;

  const [error] = Value.Errors(schema, labels);
  throw new Error(`${LABELS_FILE} is invalid: ${error?.instancePath} ${error?.message}`);
}
