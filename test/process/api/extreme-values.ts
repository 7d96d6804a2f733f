// Generates valid but extreme values for a JSON schema of the control API, and extreme configurations.

import fc from "fast-check";
import { type Element, element } from "../../../runtime/kernel/cib/element.ts";
import { isRecord } from "../../../runtime/kernel/objects.ts";
import { API_LIMITS } from "../../../runtime/protocol/control/schema.ts";

/** Texts that are hard for file systems, regular expressions and objects with a prototype. */
const UNITS = ["a", "a-", "pass", "../", "/", "-H", " ", "\u0000", "\ud800", "ü", "%", "*", "1", "x://", ":"];
const WORDS = ["app", "dummy", "constructor", "__proto__", "toString", "..", "fence_dummy", "systole:watchdog"];
const PREFIXES = ["", "", "ocf:heartbeat:", "ocf:systole:", "systole:", "fence_", "stonith:fence_"];

/** A request above the limit ends its connection, and so would test nothing further. */
const MAX_LIST_BYTES = API_LIMITS.requestBytes / 4;

function texts(minLength: number, maxLength: number): fc.Arbitrary<string> {
  const lengths = fc.constantFrom(minLength, maxLength, Math.min(maxLength, 255), Math.min(maxLength, 256));
  const repeated = fc
    .tuple(fc.constantFrom(...PREFIXES), fc.constantFrom(...UNITS), lengths)
    .map(([prefix, unit, length]) => prefix.padEnd(length, unit).slice(0, length));
  return fc.oneof(repeated, fc.constantFrom(...WORDS));
}

const names = texts(1, 512);
const pair = fc
  .record({ id: names, name: fc.oneof(names, fc.constantFrom("delay", "address", "url")), value: texts(0, 262_144) })
  .map((attributes) => element("nvpair", { ...attributes }));
const primitive = fc
  .record({
    id: names,
    class: fc.constantFrom("ocf", "ocf", "stonith", "lsb", "systemd"),
    provider: fc.oneof(fc.constantFrom("systole", "heartbeat"), names),
    type: fc.oneof(fc.constantFrom("dummy", "http-check"), names),
    pairs: fc.array(pair, { maxLength: 3 }),
  })
  .map(({ pairs, ...attributes }) =>
    element("primitive", attributes, [element("instance_attributes", { id: "set" }, pairs)]),
  );

const many = <Item>(length: number, make: (at: number) => Item): Item[] => Array.from({ length }, (_, at) => make(at));
const withResources = (resources: readonly Element[]): Element =>
  element("configuration", {}, [element("resources", {}, resources)]);
const DUMMY = { class: "ocf", provider: "systole", type: "dummy" };
const pairs = (count: number) =>
  many(count, (at) => element("nvpair", { id: `p${at}`, name: `dela${at}`, value: "1" }));

/** Large in each of the ways that multiply work. */
export function largeConfigurations(): Element[] {
  const references = many(20_000, () => element("meta_attributes", { "id-ref": "shared" }));
  const shared = element("meta_attributes", { id: "shared" }, pairs(20_000));
  return [
    withResources(many(20_000, (at) => element("primitive", { ...DUMMY, id: `r${at}`, provider: "heartbeat" }))),
    withResources([element("primitive", { ...DUMMY, id: "r" }, [element("instance_attributes", {}, pairs(50_000))])]),
    withResources([element("primitive", { ...DUMMY, id: "r" }, [shared, ...references])]),
    withResources(many(50_000, (at) => element(`primitiv${at}`))),
  ];
}

const configurations = fc.array(primitive, { maxLength: 4 }).map(withResources);

function bound(schema: Readonly<Record<string, unknown>>, keyword: string, otherwise: number): number {
  const value = schema[keyword];
  return typeof value === "number" ? value : otherwise;
}

/** Values at the bounds of the schema. */
export function extremeValues(schema: unknown): fc.Arbitrary<unknown> {
  if (!isRecord(schema)) throw new Error("not a schema");
  const { anyOf, properties, required, items } = schema;
  if ("const" in schema) return fc.constant(schema["const"]);
  if (Array.isArray(schema["enum"])) return fc.constantFrom(...schema["enum"]);
  if (Array.isArray(anyOf)) return fc.oneof(...anyOf.map(extremeValues));
  switch (schema["type"]) {
    case "object": {
      // An object without listed members is a CIB element, whose check is written by hand.
      if (!isRecord(properties)) return configurations;
      const members = Object.entries(properties);
      const arbitraries = Object.fromEntries(members.map(([name, inner]) => [name, extremeValues(inner)]));
      return fc.record(arbitraries, { requiredKeys: Array.isArray(required) ? required : [] });
    }
    case "array": {
      const lengths = fc.constantFrom(bound(schema, "minItems", 0), bound(schema, "maxItems", 10_000));
      return fc.tuple(lengths, extremeValues(items)).map(([length, item]) => {
        const fitting = Math.ceil(MAX_LIST_BYTES / Buffer.byteLength(JSON.stringify(item)));
        return many(Math.min(length, fitting), () => item);
      });
    }
    case "string":
      return texts(bound(schema, "minLength", 0), bound(schema, "maxLength", 1_000_000));
    case "integer":
    case "number": {
      const least = bound(schema, "minimum", -Number.MAX_VALUE);
      return fc.constantFrom(least, least + 1, bound(schema, "maximum", Number.MAX_VALUE));
    }
    case "boolean":
      return fc.boolean();
    default:
      return fc.jsonValue();
  }
}
