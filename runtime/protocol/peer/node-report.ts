// What nodes ask one another for `systole report`: each gives an account of itself. Kernel and services do not hear of it.

import type { Static } from "typebox";
import * as Type from "typebox";
import type { Proven, Same } from "./type-equality.ts";

/** A file of a report. */
export interface AccountFile {
  /** Below the folder of the node, such as `log.txt`. */
  readonly name: string;
  /** Without secrets. */
  readonly text: string;
}

export type AccountMessage =
  | { readonly type: "account-wanted"; readonly request: number }
  | { readonly type: "account-given"; readonly request: number; readonly files: readonly AccountFile[] };

const closed = { additionalProperties: false } as const;
const request = Type.Integer({ minimum: 1, maximum: Number.MAX_SAFE_INTEGER });

/** Names are paths on the machine that gets the report, so they lead nowhere else. */
export const accountFileSchema = Type.Object(
  {
    name: Type.String({ pattern: "^([A-Za-z0-9][A-Za-z0-9_-]{0,63}/)?[A-Za-z0-9][A-Za-z0-9._-]{0,63}$" }),
    text: Type.String({ maxLength: 16_777_216 }),
  },
  closed,
);
export const accountFiles = Type.Array(accountFileSchema, { maxItems: 64 });

export const accountMessageSchemas = [
  Type.Object({ type: Type.Literal("account-wanted"), request }, closed),
  Type.Object({ type: Type.Literal("account-given"), request, files: accountFiles }, closed),
] as const;

/** The compiler's word that the schemas above say what the types say. */
export type AccountProofs = [Proven<Same<Static<(typeof accountMessageSchemas)[number]>, AccountMessage>>];
