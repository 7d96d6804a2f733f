// Checks the arguments of library calls at run time. In plain JavaScript a wrong one would widen or change the
// operation.

import { IsOptional, type Static, type TSchema } from "typebox";
import { Errors } from "typebox/schema";
import { SystoleError } from "../os/errors.ts";
import { Change } from "./change/change.ts";
import { SIGNATURES } from "./signatures.ts";

/** The parameters' names, separated by commas, and their schemas. */
type Signature = readonly [names: string, ...schemas: TSchema[]];

/** Drops `readonly` and optionality, so that a member missing on either side makes two types differ. */
type Shape<T> = T extends AbortSignal | ((...args: never) => unknown)
  ? "opaque"
  : T extends object
    ? { -readonly [K in keyof T]-?: Shape<Exclude<T[K], undefined>> }
    : T;
type Statics<Schemas> = { [K in keyof Schemas]: Schemas[K] extends TSchema ? Static<Schemas[K]> : never };
type Same<A, B> = [A, B] extends [B, A] ? unknown : never;
type Fits<Method, S> = [Method, S] extends [(...args: infer Args) => unknown, readonly [string, ...infer Schemas]]
  ? Same<Shape<Args>, Shape<Statics<Schemas>>>
  : never;

/**
 * Makes the named methods of `target` throw `usage` for wrong arguments. Compiles only if the schemas match their
 * types.
 */
export function checkArguments<T extends object, const S extends Record<string, Signature>>(
  target: T,
  signatures: S & { [K in keyof S]: K extends keyof T ? Fits<T[K], S[K]> : never },
): void {
  for (const [name, signature] of Object.entries<Signature>(signatures)) {
    const method: unknown = Reflect.get(target, name);
    if (typeof method !== "function") continue;
    const call = (...args: unknown[]): unknown => {
      validate(name, signature, args);
      const result: unknown = method.apply(target, args);
      return result instanceof Promise ? result.then(checkChange) : checkChange(result);
    };
    // An asynchronous method rejects instead of throwing.
    const isAsync = Reflect.get(method, Symbol.toStringTag) === "AsyncFunction";
    Reflect.set(target, name, isAsync ? async (...args: unknown[]) => call(...args) : call);
  }
}

function checkChange(result: unknown): unknown {
  if (result instanceof Change) checkArguments(result, SIGNATURES.change);
  return result;
}

function validate(method: string, [list, ...schemas]: Signature, args: readonly unknown[]): void {
  const names = list.split(", ");
  const fail = (problem: string) => new SystoleError("usage", `${method}(${list}): ${problem}. Nothing was changed.`);
  if (args.length > schemas.length) throw fail("there are too many arguments");
  for (const [index, schema] of schemas.entries()) {
    if (args[index] === undefined && IsOptional(schema)) continue;
    if (index >= args.length) throw fail(`${names[index]} is missing`);
    const [isValid, errors] = Errors(schema, args[index]);
    if (isValid) continue;
    // Of the alternatives of a union, the one that matched furthest has the most specific error.
    const [error] = errors.toSorted((a, b) => b.instancePath.split("/").length - a.instancePath.split("/").length);
    const problem = error?.keyword === "boolean" ? "is unknown" : error?.message;
    throw fail(`${names[index]}${error?.instancePath.replaceAll("/", ".")} ${problem}`);
  }
}
