// Tests the rebuilding of a parameter schema from the plain data that an untrusted process sends.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Duration, Secret, Type, Words } from "systole/sdk";
import * as TypeBox from "typebox";
import { rebuildParameters } from "../../../../runtime/plugin-host/catalogue/parameter-schema.ts";
import { readParameters } from "../../../../runtime/plugin-host/catalogue/parameters.ts";

const plain = (schema: unknown): unknown => JSON.parse(JSON.stringify(schema));

function problemOf(properties: Readonly<Record<string, unknown>>): string {
  try {
    rebuildParameters({ type: "object", properties });
    return "none";
  } catch (error) {
    return error instanceof Error ? error.message : "";
  }
}

test("a schema built with the SDK round-trips, and parses the same values", () => {
  const schema = Type.Object({
    address: Type.String({ minLength: 1, pattern: "^[0-9.]+$" }),
    port: Type.Integer({ default: 80, minimum: 1, maximum: 65_535 }),
    ratio: Type.Optional(Type.Number()),
    quiet: Type.Boolean({ default: false }),
    mode: Type.Enum(["a", "b"], { default: "a" }),
    either: Type.Union([Type.Literal("x"), Type.Literal("y")], { default: "x" }),
    wait: Duration("how long", { defaultMs: 500 }),
    password: Secret("which", { default: "none" }),
    words: Words("which", { default: ["a", "b c"] }),
  });
  const rebuilt = rebuildParameters(plain(schema));
  assert.deepEqual(plain(rebuilt), plain(schema));
  assert.ok(TypeBox.IsObject(rebuilt));
  const given = { address: "192.0.2.1", wait: "2s", words: "x 'y z'" };
  assert.deepEqual(readParameters(rebuilt, given, "w"), readParameters(schema, given, "w"));
  assert.throws(() => readParameters(rebuilt, { address: "here", mode: "c" }, "w"), /mode must be one of a, b/);
});

test("a schema that the SDK cannot build is refused with its location", () => {
  assert.equal(
    problemOf({ a: { type: "string", $ref: "#" } }),
    "parameters.a has $ref, which the SDK does not support",
  );
  assert.equal(problemOf({ a: { type: "null" } }), "parameters.a has a type that is not supported for parameters");
  assert.equal(problemOf({ a: { type: "string", minLength: "1" } }), "parameters.a.minLength must be a number");
  assert.equal(problemOf({ a: { enum: [{}] } }), "parameters.a allows a value that is not a string, number or boolean");
  assert.equal(problemOf({ a: { anyOf: [] } }), "parameters.a.anyOf must be a list of 1 to 256");
  assert.equal(problemOf({ a: 1 }), "parameters.a is not a schema");
  assert.match(
    problemOf(Object.fromEntries(Array.from({ length: 300 }, (_, i) => [`p${i}`, { type: "string" }]))),
    /up to 256/,
  );
  let deep: unknown = { type: "string" };
  for (let depth = 0; depth < 50; depth += 1) deep = { type: "array", items: deep };
  assert.match(problemOf({ a: deep }), /is not a schema$/);
  const polluting: unknown = JSON.parse('{"type":"object","properties":{"__proto__":{"type":"string"}}}');
  assert.throws(() => rebuildParameters(polluting), /a reserved name/);
});

test("a pattern keeps this process busy for a bounded time", () => {
  assert.match(problemOf({ a: { type: "string", pattern: "(" } }), /is not a regular expression/);
  assert.match(problemOf({ a: { type: "string", pattern: "a".repeat(1_001) } }), /is too long/);
  const slow = rebuildParameters({ type: "object", properties: { a: { type: "string", pattern: "^(a+)+$" } } });
  // Without a bound this takes 2^60 steps.
  assert.throws(() => readParameters(slow, { a: `${"a".repeat(60)}b` }, "w"), /parameter a must match pattern/);
  assert.deepEqual(readParameters(slow, { a: "aaa" }, "w").values, { a: "aaa" });
});
