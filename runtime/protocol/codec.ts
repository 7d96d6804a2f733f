// Validating codec for a union that is discriminated by `type`.
// There is one for datagrams (network thread) and one for messages (main thread), so that each thread loads only its
// own schemas.

import type { TSchema } from "typebox";
import { Compile } from "typebox/schema";
import { type CborBounds, type CborFault, decodeCbor, encodeCbor } from "./cbor.ts";

/** `code` is for counters, `text` for the log. */
export interface Rejection {
  readonly code: CborFault | "unknown-type" | "invalid";
  readonly text: string;
}

export type Decoded<Value> = { readonly value: Value } | { readonly rejection: Rejection };

export interface Codec<Value> {
  encode(value: Value): Uint8Array;
  /** Never throws. */
  decode(bytes: Uint8Array): Decoded<Value>;
  /** Validates a value that was not encoded as CBOR. */
  check(value: unknown): Decoded<Value>;
}

type Tagged = TSchema & { readonly properties: { readonly type: { readonly const: string } } };

type Check<Value> = (value: unknown) => value is Value;

/**
 * `schemas` must describe `Value`: it is derived from them, or proven equal with `Same`.
 * Validators are compiled on first use: most nodes never see most types, and startup must be fast.
 */
export function createCodec<Value extends { readonly type: string }>(
  schemas: readonly Tagged[],
  bounds: CborBounds,
): Codec<Value> {
  const known = new Map<string, TSchema>(schemas.map((schema) => [schema.properties.type.const, schema]));
  const checks = new Map<string, Check<Value>>();

  const checkFor = (type: string): Check<Value> | undefined => {
    const compiled = checks.get(type);
    if (compiled !== undefined) return compiled;
    const schema = known.get(type);
    if (schema === undefined) return undefined;

    const validator = Compile(schema);
    const check = (value: unknown): value is Value => validator.Check(value);
    checks.set(type, check);
    return check;
  };

  const check = (value: unknown): Decoded<Value> => {
    const type = typeOf(value);
    const fits = type === undefined ? undefined : checkFor(type);
    if (fits === undefined) return reject("unknown-type", `its type is unknown (${type})`);
    return fits(value) ? { value } : reject("invalid", `it is not a valid "${type}"`);
  };

  return {
    encode: encodeCbor,
    check,
    decode(bytes) {
      const decoded = decodeCbor(bytes, bounds);
      return typeof decoded === "string" ? reject(decoded, `it cannot be decoded (${decoded})`) : check(decoded.value);
    },
  };
}

function reject(code: Rejection["code"], text: string): { readonly rejection: Rejection } {
  return { rejection: { code, text } };
}

const LONGEST_TYPE_SHOWN = 32;

function typeOf(value: unknown): string | undefined {
  if (typeof value !== "object" || value === null || !("type" in value)) return undefined;
  return typeof value.type === "string" ? value.type.slice(0, LONGEST_TYPE_SHOWN) : undefined;
}
