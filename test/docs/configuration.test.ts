// docs/reference/configuration.md lists exactly the keys of a node's configuration file, with their types and defaults.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { TSchema } from "typebox";
import * as Type from "typebox";
import { parseConfig } from "../../runtime/node/config/config.ts";
import { NOBODY } from "../../runtime/plugin-host/sandbox/program.ts";
import { configSchema } from "../../runtime/protocol/config-schema.ts";
import { readPage } from "./pages.ts";

const page = readPage("docs/reference/configuration.md");

/** Defaults that are filled in where the value is used. */
const FILLED_IN_LATER: Readonly<Record<string, string>> = {
  "quorum.twoNode": false,
  "quorum.autoTieBreaker": false,
  "quorum.waitForAll": false,
  "sandbox.uid": `${NOBODY}`,
  "sandbox.bubblewrap": "true",
};

/** The columns of each row of the page's tables: key, type, default. */
const rows = new Map(
  [...page.text.matchAll(/^\| `([\w.[\]]+)` \| (.+?) \| (.+?) \| /gm)].map(([, key = "", type, value]) => [
    key,
    { type, value },
  ]),
);

function either(words: readonly string[]): string {
  return `${words.slice(0, -1).join(", ")} or ${words.at(-1)}`;
}

/** A constraint of a schema that its TypeScript type does not expose. */
function option(schema: TSchema, name: string): unknown {
  return Object.entries(schema).find(([is]) => is === name)?.[1];
}

function textOf(schema: TSchema): string {
  if (Type.IsUnion(schema)) {
    return either(schema.anyOf.map((one) => `\`${Type.IsLiteral(one) ? one.const : "?"}\``));
  }
  if (Type.IsArray(schema)) {
    return `list of ${option(schema, "minItems") ?? 0} to ${option(schema, "maxItems")} ${textOf(schema.items)}s`;
  }
  if (Type.IsInteger(schema)) return `number from ${option(schema, "minimum")} to ${option(schema, "maximum")}`;
  if (Type.IsBoolean(schema)) return "true or false";
  if (Type.IsString(schema)) {
    if (option(schema, "pattern") !== undefined) return "name";
    return option(schema, "maxLength") === 4096 ? "path" : "text";
  }
  return "object";
}

interface Key {
  readonly key: string;
  readonly type: string;
  readonly isOptional: boolean;
}

function keysOf(schema: TSchema, above: string): Key[] {
  if (Type.IsArray(schema)) return keysOf(schema.items, `${above}[]`);
  if (!Type.IsObject(schema)) return [];
  return Object.entries(schema.properties).flatMap(([name, member]) => {
    const key = above === "" ? name : `${above}.${name}`;
    return [{ key, type: textOf(member), isOptional: Type.IsOptional(member) }, ...keysOf(member, key)];
  });
}

const keys = keysOf(configSchema, "");

test("each key appears on the page once, with its type", () => {
  assert.ok(keys.length > 40);
  assert.deepEqual([...rows.keys()].sort(), keys.map(({ key }) => key).sort());
  for (const { key, type } of keys) assert.equal(rows.get(key)?.type, type, key);
});

/** The parsed form of a file that has only the required keys. */
const smallest = parseConfig(
  JSON.stringify({
    cluster: "shop",
    node: "n1",
    nodes: [{ id: 1, name: "n1", links: [{ address: "192.0.2.1", port: 7405 }] }],
    keyFile: "/key",
    stateDirectory: "/state",
  }),
  "/etc/systole/node.json",
);

function valueAt(key: string): unknown {
  let value: unknown = smallest;
  for (const name of key.replaceAll("[]", ".0").split(".")) {
    value =
      typeof value === "object" && value !== null ? Object.entries(value).find(([is]) => is === name)?.[1] : undefined;
  }
  return value;
}

test("the defaults on the page are those that a node fills in", () => {
  for (const { key, isOptional } of keys) {
    const value = rows.get(key)?.value ?? "";
    if (!isOptional) {
      assert.equal(value, "required", key);
      continue;
    }
    const filled = valueAt(key) ?? FILLED_IN_LATER[key];
    const isPlain = typeof filled !== "object" || Array.isArray(filled);
    const words = filled === undefined || !isPlain || `${filled}` === "" ? "none" : `${filled}`.replaceAll(",", "`, `");
    assert.equal(value, words === "none" ? words : `\`${words}\``, key);
  }
});
