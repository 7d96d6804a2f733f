// The guest's request type, and helpers that encode and decode payloads.

import { AgentError } from "../../../../sdk/errors.ts";

/** Binds a host method to one call. The request is sent before the bound function returns. */
export type BindMethod = (method: string) => (...args: unknown[]) => Promise<unknown>;

export function toBase64(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString("base64");
}

export function fromBase64(text: unknown): Uint8Array {
  return new Uint8Array(Buffer.from(String(text), "base64"));
}

export function numberIn(value: unknown, name: string): number {
  const found: unknown = typeof value === "object" && value !== null ? Reflect.get(value, name) : undefined;
  if (typeof found !== "number") throw new AgentError("generic", `The host answered without ${name}.`);
  return found;
}
