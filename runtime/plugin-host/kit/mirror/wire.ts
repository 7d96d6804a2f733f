// The messages between a test process and its mirror, a Deno process that computes what the test's Node.js cannot
// (main.ts). Data is copied; any other object stays in the mirror, and is named by a handle.

import { Buffer } from "node:buffer";

export type Encoded =
  | string
  | boolean
  | null
  | { readonly is: "undefined" }
  | { readonly is: "number" | "bigint" | "symbol" | "Buffer" | "Uint8Array" | "ArrayBuffer"; readonly text: string }
  | { readonly is: "array"; readonly items: readonly Encoded[] }
  | { readonly is: "record"; readonly members: readonly (readonly [string, Encoded])[] }
  | Handle;

export interface Handle {
  readonly is: "handle";
  readonly id: number;
  readonly isFunction: boolean;
}

/** The handle of `{ globalThis, crypto }`, where `crypto` is node:crypto. */
export const ROOT: Handle = { is: "handle", id: 0, isFunction: false };

/** A function of `Reflect`, with its arguments. */
export interface Request {
  readonly operation: "get" | "has" | "ownKeys" | "getPrototypeOf" | "apply" | "construct";
  readonly args: readonly Encoded[];
}

/** `isAsync`: the operation returned a promise, and this is how it settled. */
export type Response = { readonly isAsync: boolean } & (
  | { readonly value: Encoded }
  | { readonly error: { readonly name: string; readonly message: string; readonly code?: string } }
);

function isPlain(value: object): boolean {
  const prototype: unknown = Object.getPrototypeOf(value);
  const isClassPrototype = Object.hasOwn(value, "constructor");
  return (prototype === Object.prototype || prototype === null) && !isClassPrototype && !(Symbol.toStringTag in value);
}

/** Encodes a value. `special` may encode any object first, and `opaque` encodes the objects that are not data. */
export function encode(
  value: unknown,
  special: (object: object) => Encoded | undefined,
  opaque: (object: object) => Encoded,
): Encoded {
  if (typeof value === "string" || typeof value === "boolean" || value === null) return value;
  if (typeof value === "number") return { is: "number", text: Object.is(value, -0) ? "-0" : `${value}` };
  if (typeof value === "bigint") return { is: "bigint", text: `${value}` };
  if (typeof value === "symbol") return { is: "symbol", text: value.description ?? "" };
  if (typeof value !== "object" && typeof value !== "function") return { is: "undefined" };

  const known = special(value);
  if (known !== undefined) return known;
  if (value instanceof ArrayBuffer) return { is: "ArrayBuffer", text: Buffer.from(value).toString("base64") };
  if (ArrayBuffer.isView(value)) {
    const text = Buffer.from(value.buffer, value.byteOffset, value.byteLength).toString("base64");
    return { is: Buffer.isBuffer(value) ? "Buffer" : "Uint8Array", text };
  }

  const inner = (member: unknown): Encoded => encode(member, special, opaque);
  if (Array.isArray(value)) return { is: "array", items: value.map(inner) };
  if (!isPlain(value)) return opaque(value);
  return { is: "record", members: Object.entries(value).map(([name, member]) => [name, inner(member)]) };
}

export function decode(value: Encoded, resolve: (handle: Handle) => unknown): unknown {
  if (typeof value !== "object" || value === null) return value;
  switch (value.is) {
    case "undefined":
      return undefined;
    case "number":
      return Number(value.text);
    case "bigint":
      return BigInt(value.text);
    case "symbol":
      // Only the well-known symbols exist on both sides.
      return Reflect.get(Symbol, value.text.replace(/^Symbol\./, "")) ?? Symbol(value.text);
    case "Buffer":
      return Buffer.from(value.text, "base64");
    case "Uint8Array":
      return new Uint8Array(Buffer.from(value.text, "base64"));
    case "ArrayBuffer":
      return new Uint8Array(Buffer.from(value.text, "base64")).buffer;
    case "array":
      return value.items.map((item) => decode(item, resolve));
    case "record":
      return Object.fromEntries(value.members.map(([name, member]) => [name, decode(member, resolve)]));
    case "handle":
      return resolve(value);
  }
}
