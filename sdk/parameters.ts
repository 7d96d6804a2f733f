// Parameter types with units. The CIB stores only strings; these schemas make the host parse them into milliseconds,
// lists or signals. Each is a TypeBox schema with one extra member, `systole`.

import * as Type from "typebox";

/** Selects the host's parser for a parameter. */
export type ParameterReading = "secret" | "duration" | "words" | "signal";

/** A string that is redacted in all logs, status output and errors. */
export function Secret(description: string, options: { readonly default?: string } = {}) {
  return Type.String({ description, systole: "secret" satisfies ParameterReading, ...options });
}

/**
 * A duration, which the plugin gets as whole milliseconds. Written as `500ms`, `20s`, `5min`, `2h` or a number of
 * seconds, as everywhere in the CIB. `defaultMs` makes it optional.
 */
export function Duration(
  description: string,
  options: { readonly defaultMs?: number; readonly minimumMs?: number; readonly maximumMs?: number } = {},
) {
  return Type.Integer({
    description,
    systole: "duration" satisfies ParameterReading,
    minimum: options.minimumMs ?? 0,
    maximum: options.maximumMs ?? MAXIMUM_DURATION_MS,
    ...(options.defaultMs === undefined ? {} : { default: options.defaultMs }),
  });
}

/** The longest delay of a timer: 2^31 - 1 ms, almost 25 days. */
export const MAXIMUM_DURATION_MS = 2_147_483_647;

/**
 * A space-separated list, such as arguments or NAME=value pairs. Quotes ('...' or "...") keep spaces, and a backslash
 * escapes the next character. No shell is involved: `$x`, `*` and `;` are literal. `each`: a pattern that every word
 * must match, and its title for the error message.
 */
export function Words(
  description: string,
  options: {
    readonly default?: string[];
    readonly maxItems?: number;
    readonly each?: { readonly pattern: string; readonly title: string };
  } = {},
) {
  return Type.Array(Type.String(options.each), {
    description,
    systole: "words" satisfies ParameterReading,
    maxItems: options.maxItems ?? 1_000,
    ...(options.default === undefined ? {} : { default: options.default }),
  });
}

/**
 * A parameter that had another name, or several: `directory: Renamed("dir", Type.String())`. Configurations and
 * permissions may keep using those. The plugin gets the value under the current name.
 */
export function Renamed<Schema extends Type.TSchema>(from: string | readonly string[], schema: Schema): Schema {
  return annotated(schema, { renamedFrom: [from, formerNamesOf(schema)].flat() });
}

/** A parameter that still works, with a warning for each use. `advice` says what to do instead. */
export function Deprecated<Schema extends Type.TSchema>(advice: string, schema: Schema): Schema {
  return annotated(schema, { deprecated: advice });
}

/**
 * Copies a schema and adds members. Copies the descriptors, because a spread would lose the hidden members in which
 * TypeBox keeps the kind of a schema.
 */
function annotated<Schema extends object>(schema: Schema, members: object): Schema {
  return Object.assign(Object.create(Object.prototype, Object.getOwnPropertyDescriptors(schema)), members);
}

function formerNamesOf(schema: object): string[] {
  const names: unknown = Reflect.get(schema, "renamedFrom");
  return Array.isArray(names) ? names.map(String) : [];
}

/** The current name of each former name. */
export type Renames = ReadonlyMap<string, string>;

export function renamesOf({ properties }: Type.TObject): Renames {
  return new Map(
    Object.entries(properties).flatMap(([name, schema]) => formerNamesOf(schema).map((former) => [former, name])),
  );
}

/** Adds each parameter's value under its former names, which the placeholders of permissions may still use. */
export function withFormerNames(
  schema: Type.TObject,
  values: Readonly<Record<string, unknown>>,
): Record<string, unknown> {
  const known = [...renamesOf(schema)].filter(([, name]) => Object.hasOwn(values, name));
  return { ...Object.fromEntries(known.map(([former, name]) => [former, values[name]])), ...values };
}

export const STOP_SIGNALS = [
  "SIGTERM",
  "SIGINT",
  "SIGQUIT",
  "SIGHUP",
  "SIGUSR1",
  "SIGUSR2",
  "SIGWINCH",
  "SIGKILL",
] as const;

/** A stop signal, which the plugin gets by name. Written as `SIGTERM`, `TERM`, `term` or `15`. */
export function Signal(description: string, options: { readonly default?: (typeof STOP_SIGNALS)[number] } = {}) {
  return Type.Enum([...STOP_SIGNALS], { description, systole: "signal" satisfies ParameterReading, ...options });
}
