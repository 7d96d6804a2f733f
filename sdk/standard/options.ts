// Ensures that no option of a standard API is silently ignored. Each function has a table with every option of its type
// in @types/node, which the type checker keeps complete.

import { unsupported } from "./errors.ts";

interface Limitation {
  /** A sentence that names an alternative. */
  readonly instead: string;
  /**
   * Whether this value is fine because it asks only for what happens anyway. Libraries often pass the defaults
   * explicitly.
   */
  readonly accepts: (value: unknown) => boolean;
}

/** `supported`: it has the effect that it has in Node.js. `harmless`: it has none, and no result depends on that. */
export type OptionRule = "supported" | "harmless" | Limitation;

type NamesOf<Options> = Options extends object ? keyof Options & string : never;

/** A rule for each option of a type, or of a union of types. */
export type OptionTable<Options> = { readonly [Name in NamesOf<Options>]: OptionRule };

type Accepted = readonly unknown[] | ((value: unknown) => boolean);

/** An option that throws, unless its value is one of `accepted`. `instead`: a sentence that names an alternative. */
export function refused(instead: string, accepted: Accepted = []): Limitation {
  const accepts = typeof accepted === "function" ? accepted : (value: unknown) => accepted.includes(value);
  return { instead, accepts };
}

/**
 * Applies a table. As in Node.js, other members are not looked at: libraries pass on their own settings. `api`: such as
 * `net.connect`.
 */
export function checkOptions(api: string, table: Readonly<Record<string, OptionRule>>, options: unknown): void {
  if (typeof options !== "object" || options === null) return;

  for (const [name, rule] of Object.entries(table)) {
    if (typeof rule === "string") continue;
    const value: unknown = Reflect.get(options, name);
    if (value === undefined || value === null || rule.accepts(value)) continue;
    throw unsupported(`The option ${name} of ${api}`, rule.instead);
  }
}
