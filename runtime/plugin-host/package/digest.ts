// The digest that identifies a bundle.

import { createHash } from "node:crypto";

export function digestOf(bytes: Uint8Array): string {
  return `sha512-${createHash("sha512").update(bytes).digest("base64")}`;
}
