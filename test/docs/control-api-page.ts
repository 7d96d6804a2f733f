// Generates docs/reference/control-api.md from the schemas of the control API, their doc comments and the access rules.

import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { isRecord } from "../../runtime/kernel/objects.ts";
import { API, API_LIMITS, helloSchema, pushSchema } from "../../runtime/protocol/control/schema.ts";
import { GENERATED, ROOT } from "./pages.ts";

const WIDTH = 130;
const MIB = 2 ** 20;

/** Types that several methods use. They are printed once, at the end of the page. */
const SHARED: Readonly<Record<string, unknown>> = {
  Version: API["cib-query"].result.properties.version,
  Event: API.subscribe.result.properties.events.items,
  RecordedEvent: API.events.result.properties.events.items,
  QuorumState: API.status.result.properties.standing,
  Edit: API["cib-change"].params.properties.change.properties.edits.items,
  PastChange: API["cib-history"].result.properties.changes.items,
  RequestOutcome: API.request.result,
  Plugins: API["plugin-list"].result,
  DropIn: API["plugin-drop-ins"].result.properties.dropIns.items,
};
const NAMES = new Map(Object.entries(SHARED).map(([name, schema]) => [JSON.stringify(schema), name]));

const INTRODUCTION = `# Control API

${GENERATED}

Every node serves this API on a Unix socket, \`/run/systole/control.sock\` by default. The \`systole\` command and the library [\`systole/client\`](../topics/client.md) are its clients.
This page describes the wire
protocol. [Internals](../internals/control-api.md) covers compatibility between releases.

## Protocol

Each message is one line of JSON. The node sends \`hello\` first. It answers each request with one line that has the same \`id\`, and either a \`result\` or an
\`error\` with a [code](../errors.md). Ids start at 1. An error with id 0 concerns the connection, which the node then closes.

\`\`\`text
node:    {"push":"hello","api":1,"featureLevel":9,"version":"0.5.0+1a2b3c4","cluster":"shop","node":"n1",…}
client:  {"id":1,"method":"why","params":{"resource":"web"},"featureLevel":8}
node:    {"id":1,"result":{"placements":[…]}}
client:  {"id":2,"method":"why","params":{"resource":"wbe"},"featureLevel":8}
node:    {"id":2,"error":{"code":"not-found","message":"…"}}
\`\`\`

The *feature level* is a number that identifies what a release can do. A request may state the level of its client. Ignore any members and pushes that you do not know, because a later release may add some.

## Limits

A request may be up to ${API_LIMITS.requestBytes / MIB} MiB long. A client may have up to ${API_LIMITS.requestsInFlight} pending requests.

A node limits its connections separately for each kind of client:

| clients | connections at the same time |
|---|---|
| agents and services | ${API_LIMITS.clients}, and up to ${API_LIMITS.clientsPerProcess} from one process |
| operators with full access | ${API_LIMITS.clients}, and up to ${API_LIMITS.clientsPerProcess} from one process |
| read-only users | ${API_LIMITS.readers}, and up to ${API_LIMITS.readersPerUser} from one user |
| [booth's user](../operate/access.md#booth) | ${API_LIMITS.readersPerUser} |

Further clients wait in a queue, which has the same limits. A waiting client gets \`hello\`, but its requests are served only when a connection becomes free. It gets the error \`too-many-clients\` after a minute of waiting, or at once if the queue is full.

## Access

The node identifies the caller by the peer credentials of the socket. [Read-only users](../operate/access.md) may call the methods marked "read-only", and get responses with
secrets redacted. All other methods need full access.`;

/** Formats a JSON schema as a TypeScript type, or as the name of a shared type. */
function formatType(schema: unknown, indent: string): string {
  return NAMES.get(JSON.stringify(schema)) ?? expandType(schema, indent);
}

function expandType(schema: unknown, indent: string): string {
  if (!isRecord(schema)) return "unknown";
  const { anyOf, enum: values, items, properties, patternProperties, required, $ref, $defs, type } = schema;
  if ("const" in schema) return JSON.stringify(schema["const"]);
  if (typeof $ref === "string") return isRecord($defs) ? `/* ${$ref} */ ${expandType($defs[$ref], indent)}` : $ref;
  const inner = `${indent}  `;
  const choices = Array.isArray(values) ? values.map((value) => ({ const: value })) : anyOf;
  if (Array.isArray(choices)) {
    const parts = choices.map((choice) => formatType(choice, `${inner}  `));
    return fits(parts, indent) ? parts.join(" | ") : parts.map((part) => `\n${inner}| ${part}`).join("");
  }
  if (type === "array") {
    if (Array.isArray(items)) return `[${items.map((item) => formatType(item, indent)).join(", ")}]`;
    const item = formatType(items, indent);
    return /^\w+$/.test(item) ? `${item}[]` : `Array<${item}>`;
  }
  if (isRecord(patternProperties)) return `Record<string, ${formatType(Object.values(patternProperties)[0], indent)}>`;
  if (isRecord(properties)) {
    const members = Object.entries(properties).map(([name, member]) => {
      const isRequired = Array.isArray(required) && required.includes(name);
      return `${name}${isRequired ? "" : "?"}: ${formatType(member, inner)}`;
    });
    if (members.length === 0) return "{}";
    if (fits(members, indent)) return `{ ${members.join("; ")} }`;
    return `{\n${members.map((member) => `${inner}${member};\n`).join("")}${indent}}`;
  }
  if (type === "integer") return "number";
  return typeof type === "string" ? type : "unknown";
}

function fits(parts: readonly string[], indent: string): boolean {
  const line = parts.join(" | ");
  return !line.includes("\n") && indent.length + line.length <= WIDTH;
}

function codeBlock(types: Readonly<Record<string, unknown>>, format = formatType): string {
  const declarations = Object.entries(types).map(([name, schema]) => `type ${name} = ${format(schema, "")};`);
  return `\`\`\`ts\n${declarations.join("\n").replace(/ +$/gm, "")}\n\`\`\``;
}

/** The doc comment above each method in the source. */
function descriptions(): ReadonlyMap<string, string> {
  const directory = join(ROOT, "runtime/protocol/control");
  const source = readdirSync(directory).map((file) => readFileSync(join(directory, file), "utf8"));
  const methods = source.join("\n").matchAll(/^ {2}\/\*\*((?:(?!\*\/).)*)\*\/\n {2}"?([\w-]+)"?: \{\s+params\b/gms);
  return new Map([...methods].map(([, text = "", method = ""]) => [method, text.replace(/\n +\*? ?/g, " ").trim()]));
}

export function controlApiPage(): string {
  const described = descriptions();
  const roles = new Map(Object.entries(API).map(([method, { access }]) => [method, access.role]));
  const access = (method: string): string => (roles.get(method) === "change" ? "full" : "read-only");
  const methods = Object.entries(API).sort(([one], [other]) => (one < other ? -1 : 1));
  const index = ["read-only", "full"].map((role) => {
    const links = methods.filter(([method]) => access(method) === role).map(([method]) => `[${method}](#${method})`);
    return `| ${role} | ${links.join(", ")} |`;
  });
  const sections = methods.flatMap(([method, { params, result }]) => {
    assert.ok(described.has(method), `${method} has no doc comment`);
    const types = codeBlock({ Params: params, Result: result });
    return [
      `### ${method}`,
      `${described.get(method)?.replace(/(?<= )<\w+>/g, "`$&`")} Access: ${access(method)}.`,
      types,
    ];
  });
  return `${[
    INTRODUCTION,
    ["| access | methods |", "|---|---|", ...index].join("\n"),
    "## Methods",
    "A member of type `object` is a CIB element: `{ name, attributes, children }`. Members that end in `Ms` are milliseconds.",
    ...sections,
    "## Pushes",
    "A push is a message that the node sends without a request. After [subscribe](#subscribe), the node pushes each event. It also pushes `changed` when the CIB or the quorum state has changed, and `dropped` if it has discarded pushes because the client reads too slowly.",
    codeBlock({ Hello: helloSchema, Push: pushSchema }),
    "## Shared types",
    codeBlock(SHARED, expandType),
  ].join("\n\n")}\n`;
}
