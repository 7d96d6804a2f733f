// Validating codec for a union that is discriminated by `type`.
// There is one for datagrams (network thread) and one for messages (main thread), so that each thread loads only its
// own schemas.

import type { TSchema } from "typebox";
import { Compile } from "typebox/schema";
import { memoize } from "../kernel/objects.ts";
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

/** Compiles on first use: most nodes never see most schemas, and startup must be fast. */
const validatorOf = memoize((schema: TSchema) => Compile(schema));

/** `schemas` must describe `Value`: it is derived from them, or proven equal with `Same`. */
export function createCodec<Value extends { readonly type: string }>(
  schemas: readonly Tagged[],
  bounds: CborBounds,
): Codec<Value> {
  const known = new Map<string, TSchema>(schemas.map((schema) => [schema.properties.type.const, schema]));
  const fits = (schema: TSchema, value: unknown): value is Value => validatorOf(schema).Check(value);

  const check = (value: unknown): Decoded<Value> => {
    const type = typeOf(value);
    const schema = type === undefined ? undefined : known.get(type);
    if (schema === undefined) return reject("unknown-type", `its type is unknown (${type})`);
    return fits(schema, value) ? { value } : reject("invalid", `it is not a valid "${type}"`);
  };

  return {
    encode: encodeCbor,
    check,
    decode(bytes) {
      const decoded = decodeCbor(bytes, bounds);
      return typeof decoded === "string" ? unusable(decoded) : check(decoded.value);
    },
  };
}

function reject(code: Rejection["code"], text: string): { readonly rejection: Rejection } {
  return { rejection: { code, text } };
}

export function unusable(code: Rejection["code"]): { readonly rejection: Rejection } {
  return reject(code, `it cannot be decoded (${code})`);
}

const LONGEST_TYPE_SHOWN = 32;

function typeOf(value: unknown): string | undefined {
  if (typeof value !== "object" || value === null || !("type" in value)) return undefined;
  return typeof value.type === "string" ? value.type.slice(0, LONGEST_TYPE_SHOWN) : undefined;
}
