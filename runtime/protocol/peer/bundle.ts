// Schemas for transferring a plugin bundle between nodes, and for trying a new version on each of them.

import * as Type from "typebox";
import { MAX_BUNDLE_BYTES, MAX_SHADOW_MS } from "../../plugin-host/contracts.ts";
import type { Infer } from "../../services/wire/fields.ts";

export const sha512 = Type.String({ pattern: "^sha512-[A-Za-z0-9+/]{86}==$" });
export const bundleSchema = Type.Refine(
  Type.Unsafe<Uint8Array>({}),
  (value) => value instanceof Uint8Array && value.length <= MAX_BUNDLE_BYTES,
);

/**
 * A plugin version that a node is to run beside the installed one, for `shadowMs` or just once. `ProofRequest` in
 * runtime/plugin-host/trust/types.ts explains `purpose`.
 */
export const trialSchema = Type.Object({
  kind: Type.String({ maxLength: 256 }),
  name: Type.String({ maxLength: 256 }),
  sha512,
  signatures: Type.Array(Type.String({ maxLength: 1_024 }), { maxItems: 16 }),
  shadowMs: Type.Integer({ minimum: 0, maximum: MAX_SHADOW_MS }),
  purpose: Type.Optional(Type.Enum(["add", "rollback", "active"])),
});
export type TrialRequest = Infer<typeof trialSchema>;
