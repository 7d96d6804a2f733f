// Ensures that no option of a standard API is silently ignored. Each function has a table with every option of its type
// in @types/node, which the type checker keeps complete.
//
// An unsupported option throws in a strict plugin, which is one with `strict: true`. Any other plugin gets a warning
// and continues, because it may rely on earlier releases, which ignored the option.

import { type Call, findCall } from "./call.ts";
import { unsupported } from "./errors.ts";

interface Limitation {
  /** A sentence that names an alternative. */
  readonly instead: string;
  /**
   * Whether this value is fine because it asks only for what happens anyway. Libraries often pass the defaults
   * explicitly.
   */
  readonly accepts: (value: unknown) => boolean;
  /** Throws in every plugin. */
  readonly isRefused: boolean;
}

/** `supported`: it has the effect that it has in Node.js. `harmless`: it has none, and no result depends on that. */
export type OptionRule = "supported" | "harmless" | Limitation;

type NamesOf<Options> = Options extends object ? keyof Options & string : never;

/** A rule for each option of a type, or of a union of types. */
export type OptionTable<Options> = { readonly [Name in NamesOf<Options>]: OptionRule };

type Accepted = readonly unknown[] | ((value: unknown) => boolean);

function limitation(instead: string, accepted: Accepted, isRefused: boolean): Limitation {
  const accepts = typeof accepted === "function" ? accepted : (value: unknown) => accepted.includes(value);
  return { instead, accepts, isRefused };
}

/** An option that has no effect. It throws in a strict plugin, and warns in others. */
export function ignored(instead: string, accepted: Accepted = []): Limitation {
  return limitation(instead, accepted, false);
}

/** An option that throws in every plugin. Only for one that no release has ignored. */
export function refused(instead: string, accepted: Accepted = []): Limitation {
  return limitation(instead, accepted, true);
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

    const what = `The option ${name} of ${api}`;
    if (rule.isRefused) throw unsupported(what, rule.instead);
    reportUnsupported(what, rule.instead);
  }
}

/**
 * For an option without effect, or a result that is not known. Throws in a strict plugin; in others the caller goes on
 * as earlier releases did.
 */
export function reportUnsupported(what: string, instead: string): void {
  if (!keepsEarlierBehaviour(`${what} does not work as in Node.js. ${instead}`)) throw unsupported(what, instead);
}

/**
 * Whether the node is recent enough for `what`. On an older node, it first throws or warns like `reportUnsupported`.
 */
export function isSupportedByNode(call: Call, what: string): boolean {
  if (call.isOnOlderNode) reportUnsupported(`${what} on this node`, "Upgrade Systole on it.");
  return !call.isOnOlderNode;
}

const warned = new Set<string>();

/**
 * Whether to behave as earlier releases did, instead of as Node.js does: true unless the plugin is strict. It then logs
 * `difference` as a warning, once, so call it only when the difference has an effect.
 */
export function keepsEarlierBehaviour(difference: string): boolean {
  const call = findCall();
  if (call?.isStrict === true) return false;

  if (!warned.has(difference)) {
    warned.add(difference);
    (call?.context.log ?? console).warn(`${difference} This plugin continues, because it does not have strict: true.`);
  }
  return true;
}
