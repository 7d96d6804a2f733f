// Parses CIB strings into a plugin's typed parameters, applies defaults and validates them. One error names all invalid
// parameters.

import { Partial as PartialType, type TObject, type TSchema } from "typebox";
import { Format } from "typebox/format";
import { Value } from "typebox/value";
import { MAXIMUM_DURATION_MS, renamesOf } from "../../../sdk/parameters.ts";
import { given as defined, isRecord } from "../../kernel/objects.ts";
import type { ParameterDescription } from "../../model/plugins/schema.ts";
import { doubledNames, withCurrentNames } from "../../model/records/renamed-parameters.ts";
import { parseMilliseconds } from "../../model/values/duration.ts";
import { parseBoolean, tryParseJson } from "../../model/values/text.ts";
import { stopSignal } from "../capabilities/signals.ts";
import { PluginError } from "../plugin-error.ts";
import { withBoundedPatterns } from "./patterns.ts";

// A string parameter with `format: "json"` stays text, but must be valid JSON.
Format.Set("json", (written) => tryParseJson(written) !== undefined);

export interface ReadParameters {
  readonly values: Readonly<Record<string, unknown>>;
  readonly secrets: readonly string[];
}

/** A member of a schema that is not in TypeBox's types (`systole`, `default`, `description`, ...). */
function member(schema: TSchema, name: string): unknown {
  return Object.entries(schema).find(([key]) => key === name)?.[1];
}

function text(value: unknown): string {
  return typeof value === "string" ? value : "";
}

/** Parses `500ms`, `20s`, `5min`, `2h` or `20` (seconds), in Pacemaker's spellings, to milliseconds. */
export function readDuration(written: string): number | undefined {
  const isValid = /^\s*\d{1,10}\s*(ms|msec|us|usec|s|sec|m|min|h|hr)?\s*$/i.test(written);
  return isValid ? parseMilliseconds(written.trim()) : undefined;
}

function formatDuration(durationMs: number): string {
  return durationMs % 1_000 === 0 ? `${durationMs / 1_000}s` : `${durationMs}ms`;
}

/**
 * Splits at blanks; '...' and "..." keep blanks, a backslash (not within '...') keeps the next character. Undefined if
 * a quote is open.
 */
export function splitArguments(written: string): string[] | undefined {
  const words: string[] = [];
  let word: string | undefined;
  let quote = "";

  for (let index = 0; index < written.length; index += 1) {
    const character = written.charAt(index);
    if (character === "\\" && quote !== "'") {
      index += 1;
      if (index >= written.length) return undefined;
      word = (word ?? "") + written.charAt(index);
    } else if (quote !== "") {
      if (character === quote) quote = "";
      else word = (word ?? "") + character;
    } else if (character === '"' || character === "'") {
      quote = character;
      word ??= "";
    } else if (/\s/.test(character)) {
      if (word !== undefined) words.push(word);
      word = undefined;
    } else {
      word = (word ?? "") + character;
    }
  }

  if (quote !== "") return undefined;
  if (word !== undefined) words.push(word);
  return words;
}

function quoteArgument(word: string): string {
  return /^[\w@%+=:,./{}-]+$/.test(word) ? word : `"${word.replace(/(["\\])/g, "\\$1")}"`;
}

/** Parses a string by its schema. Returns it unchanged on failure, for the validation to report. */
function readValue(schema: TSchema, written: string): unknown {
  const reading = member(schema, "systole");
  // The keyword `systole` is set by the SDK's own types of parameters. "words" is a list of command arguments.
  if (reading === "duration") return readDuration(written) ?? written;
  if (reading === "words") return splitArguments(written) ?? written;
  if (reading === "signal") return stopSignal(written) ?? written;
  const type = member(schema, "type");
  if (type === "integer" || type === "number") {
    return /^\s*[+-]?(\d+\.?\d*|\.\d+)(e[+-]?\d+)?\s*$/i.test(written) ? Number(written) : written;
  }
  if (type === "boolean") return parseBoolean(written.trim()) ?? written;
  return type === "array" || type === "object" ? (tryParseJson(written) ?? written) : written;
}

function expectation(schema: TSchema, value: unknown, fallback: string): string {
  const reading = member(schema, "systole");
  if (reading === "duration") {
    // A number was parsed, but is out of range.
    const bound = typeof value === "number" ? ` (${fallback})` : "";
    return `must be a duration such as 500ms, 20s or 5min${bound}`;
  }
  if (reading === "words") {
    const each = text(member(Object(member(schema, "items")), "title"));
    const isSplit = Array.isArray(value) && each !== "";
    return `must be words separated by spaces, ${isSplit ? `each ${each}` : "with every quote closed"}`;
  }
  const title = text(member(schema, "title"));
  if (title !== "") return `must be ${title}`;
  const values = allowedValues(schema);
  return values === undefined ? fallback : `must be one of ${values.join(", ")}`;
}

/** The values of an enumeration (Type.Enum, or a union of literals). */
function allowedValues(schema: TSchema): readonly string[] | undefined {
  const enumeration = member(schema, "enum");
  if (Array.isArray(enumeration)) return enumeration.map(String);
  const union: unknown = member(schema, "anyOf");
  if (!Array.isArray(union)) return undefined;
  const constants = union.map((option: unknown) => (isRecord(option) ? option["const"] : undefined));
  return constants.every((value) => value !== undefined) ? constants.map(String) : undefined;
}

/**
 * Parses and validates parameters, and fills in the defaults. Values that are not strings, as in a transport's JSON,
 * are not parsed. Throws PluginError `plugin-parameters`, whose message begins with `who`: `web (ocf:systole:process)`.
 */
export function readParameters(
  schema: TObject,
  written: Readonly<Record<string, unknown>>,
  who: string,
): ReadParameters {
  const renames = renamesOf(schema);
  const doubled = doubledNames(Object.keys(written), renames);
  if (doubled !== undefined) throw new PluginError("plugin-parameters", `${who}: ${doubledText(doubled)}`);

  const given = withCurrentNames(written, renames);
  const known = Object.entries(schema.properties);
  const unknown = Object.keys(given).filter((name) => !Object.hasOwn(schema.properties, name));
  if (unknown.length > 0) {
    const names = known.map(([name]) => name).sort();
    const there = names.length === 0 ? "It has no parameters." : `It has ${names.join(", ")}.`;
    throw new PluginError("plugin-parameters", `${who} has no parameter ${unknown.sort().join(", ")}. ${there}`);
  }

  const read: Record<string, unknown> = {};
  for (const [name, property] of known) {
    const value = given[name];
    if (value !== undefined) read[name] = typeof value === "string" ? readValue(property, value) : value;
  }

  const filled: unknown = Value.Default(schema, read);
  const values: Record<string, unknown> = typeof filled === "object" && filled !== null ? { ...filled } : {};
  if (!Value.Check(withBoundedPatterns(schema), values)) {
    throw new PluginError("plugin-parameters", `${who}: ${valueProblems(schema, values).join("; ")}.`);
  }

  const secrets = known
    .filter(([, property]) => member(property, "systole") === "secret")
    .map(([name]) => Object.entries(values).find(([key]) => key === name)?.[1])
    .filter((value) => typeof value === "string")
    .filter((value) => value !== "");
  return { values: Object.freeze({ ...values }), secrets };
}

export function doubledText(names: readonly string[]): string {
  return `${names.join(" and ")} are names of the same parameter. Set only one of them.`;
}

/** Lenient variant for stopping a resource: invalid parameters are replaced by their defaults. Never throws. */
export function readUsableParameters(schema: TObject, given: Readonly<Record<string, unknown>>): ReadParameters {
  return readParameters(PartialType(schema), usableParameters(schema, given), "");
}

/** The known and valid parameters, under their current names. */
export function usableParameters(schema: TObject, given: Readonly<Record<string, unknown>>): Record<string, unknown> {
  const usable = Object.entries(withCurrentNames(given, renamesOf(schema))).filter(([name, value]) => {
    const property = Object.hasOwn(schema.properties, name) ? schema.properties[name] : undefined;
    if (property === undefined) return false;
    return Value.Check(withBoundedPatterns(property), typeof value === "string" ? readValue(property, value) : value);
  });
  return Object.fromEntries(usable);
}

/** A clause about one invalid value, if it is invalid. */
export function parameterProblem(schema: TObject, name: string, written: string): string | undefined {
  const property = schema.properties[name];
  return property === undefined ? undefined : valueProblem(name, property, readValue(property, written));
}

function valueProblem(name: string, property: TSchema, value: unknown): string | undefined {
  const checked = withBoundedPatterns(property);
  if (Value.Check(checked, value)) return undefined;
  const [error] = Value.Errors(checked, value);
  return `parameter ${name} ${expectation(property, value, error?.message ?? "is not valid")}`;
}

export function missingParameters(schema: TObject, written: ReadonlySet<string>): string[] {
  const renames = renamesOf(schema);
  const given = new Set([...written].map((name) => renames.get(name) ?? name));
  const hasDefault = (name: string): boolean => member(schema.properties[name] ?? {}, "default") !== undefined;
  return [...requiredNames(schema)].filter((name) => !given.has(name) && !hasDefault(name)).sort();
}

function requiredNames(schema: TObject): ReadonlySet<string> {
  return new Set(Array.isArray(schema.required) ? schema.required : []);
}

/** One clause per invalid parameter. Values are not quoted: one may be a misplaced secret. */
function valueProblems(schema: TObject, values: Readonly<Record<string, unknown>>): string[] {
  const required = requiredNames(schema);
  const found: string[] = [];
  for (const name of Object.keys(schema.properties).sort()) {
    const property = schema.properties[name];
    const value = values[name];
    if (property === undefined) continue;
    if (value === undefined) {
      if (required.has(name)) found.push(`parameter ${name} is missing`);
    } else found.push(...[valueProblem(name, property, value)].filter((one) => one !== undefined));
  }
  return found;
}

/** Describes the parameters of a schema. Each is followed by its former names. */
export function describeParameters(schema: TObject): ParameterDescription[] {
  const required = requiredNames(schema);
  const renames = [...renamesOf(schema)];
  return Object.entries(schema.properties).flatMap(([name, property]) => {
    const current = describeParameter(name, property, required.has(name));
    const description = `Deprecated: the former name of ${name}.`;
    const former = renames.filter(([, to]) => to === name);
    return [
      current,
      ...former.map(([old]) => ({ name: old, description, type: current.type, required: false, renamedTo: name })),
    ];
  });
}

function describeParameter(name: string, property: TSchema, isRequired: boolean): ParameterDescription {
  const preset = member(property, "default");
  const type =
    allowedValues(property)?.join("|") ?? (text(member(property, "systole")) || text(member(property, "type")));
  const description = text(member(property, "description"));
  const deprecated = text(member(property, "deprecated"));
  return {
    name,
    description: deprecated === "" ? description : `${description} (Deprecated: ${deprecated})`.trimStart(),
    type: type === "" ? "string" : type,
    required: isRequired && preset === undefined,
    ...(preset === undefined || type === "secret" ? {} : { default: formatDefault(type, preset) }),
    ...defined({ limits: limitsOf(property, type) || undefined, deprecated: deprecated || undefined }),
  };
}

const LIMITS = [
  ...["minimum", "exclusiveMinimum", "maximum", "exclusiveMaximum", "multipleOf"],
  ...["minLength", "maxLength", "pattern", "format", "minItems", "maxItems", "uniqueItems"],
];

/** The limits of a parameter as text, without the bounds that every duration has. */
function limitsOf(property: TSchema, type: string): string {
  const clauses = LIMITS.flatMap((keyword) => {
    const value = member(property, keyword);
    const isImplied = type === "duration" && (value === 0 || value === MAXIMUM_DURATION_MS);
    return value === undefined || isImplied ? [] : [`${keyword} ${formatDefault(type, value)}`];
  });
  return clauses.join(", ");
}

function formatDefault(type: string, preset: unknown): string {
  if (type === "duration" && typeof preset === "number") return formatDuration(preset);
  if (type === "words" && Array.isArray(preset)) return preset.map((word) => quoteArgument(String(word))).join(" ");
  return typeof preset === "object" ? JSON.stringify(preset) : String(preset);
}
