// Generates docs/reference/explain-json.md from the schema and the codes that the tests of `systole explain` enforce.

import type { TObject } from "typebox";
import { isRecord } from "../../runtime/kernel/objects.ts";
import { editSchema, patchsetSchema } from "../../runtime/protocol/peer/kernel.ts";
import { REASON_CODES, WAIT_CODES } from "../golden/explain/codes.ts";
import { EXPLAIN_OBJECTS } from "../golden/explain/schema.ts";
import { GENERATED } from "./pages.ts";

const INTRODUCTION = `# Explanations as JSON

${GENERATED}

With \`--json\`, [\`systole explain\`](../operate/explain.md) prints one object of the type [\`Explanation\`](#explanation). This page describes that type and the types in it, for scripts that read the output. The members and codes are stable, but texts may be reworded. A member whose name ends in \`?\` is optional.

Two types are defined among the [shared types of the control API](control-api.md#shared-types): \`Edit\`, and \`Patchset\`, which is the type of \`patch.forth\` in \`PastChange\`.`;

const NAMED = { ...EXPLAIN_OBJECTS, Edit: editSchema, Patchset: patchsetSchema };
const NAMES = new Map(Object.entries(NAMED).map(([name, schema]) => [JSON.stringify(schema), name]));

function formatType(schema: unknown): string {
  if (!isRecord(schema)) return JSON.stringify(schema);
  const name = NAMES.get(JSON.stringify(schema)) ?? schema["$ref"] ?? JSON.stringify(schema["const"]);
  if (typeof name === "string") return name;

  const { items, properties, type } = schema;
  const choices = schema["anyOf"] ?? schema["enum"];
  if (Array.isArray(choices)) return choices.map(formatType).join(" \\| ");
  if (!isRecord(properties)) return type === "array" ? `${formatType(items)}[]` : String(type);

  const members = Object.entries(properties).map(([key, member]) => `${key}: ${formatType(member)}`);
  return `{ ${members.join(", ")} }`;
}

function objectSection(name: string, schema: Pick<TObject, "properties"> & { required: readonly string[] }): string {
  const rows = Object.entries(schema.properties).map(([key, member]) => {
    const note = "description" in member ? member.description : "";
    return `| \`${key}${schema.required.includes(key) ? "" : "?"}\` | \`${formatType(member)}\` | ${note} |`;
  });
  return [`## ${name}\n`, "| member | type | note |", "|---|---|---|", ...rows].join("\n");
}

function codeSection(title: string, codes: Readonly<Record<string, string>>): string {
  const rows = Object.entries(codes).map(([code, meaning]) => `| \`${code}\` | ${meaning} |`);
  return [`## ${title}\n`, "| code | meaning |", "|---|---|", ...rows].join("\n");
}

export function explainPage(): string {
  const objects = Object.entries(EXPLAIN_OBJECTS).map(([name, schema]) => objectSection(name, schema));
  const codes = [codeSection("Reason codes", REASON_CODES), codeSection("Wait codes", WAIT_CODES)];
  return `${[INTRODUCTION, ...objects, ...codes].join("\n\n")}\n`;
}
