// The type of the requests that a plugin's process sends to the node (its host), and helpers that encode and decode
// payloads.

import { AgentError } from "../../../../sdk/errors.ts";

/** Binds a host method to one call. The request is sent before the bound function returns. */
export type BindMethod = (method: string) => (...args: unknown[]) => Promise<unknown>;

/**
 * Uint8Array with the Base64 methods of ECMAScript 2026, which Node.js 24 lacks. They are preferred to `Buffer`, for
 * which Deno would load much of its Node.js layer.
 */
const base64: {
  readonly prototype: Uint8Array & { toBase64?(): string };
  fromBase64?(text: string): Uint8Array;
} = Uint8Array;

export function toBase64(bytes: Uint8Array): string {
  if (base64.prototype.toBase64 !== undefined) return base64.prototype.toBase64.call(bytes);
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString("base64");
}

export function fromBase64(text: unknown): Uint8Array {
  return base64.fromBase64?.(String(text)) ?? new Uint8Array(Buffer.from(String(text), "base64"));
}

export function numberIn(value: unknown, name: string): number {
  const found: unknown = typeof value === "object" && value !== null ? Reflect.get(value, name) : undefined;
  if (typeof found !== "number") throw new AgentError("generic", `The host answered without ${name}.`);
  return found;
}
