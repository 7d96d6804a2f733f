// Schemas of the contents of the cluster's files, as nodes exchange them.

import * as Type from "typebox";
import { DIGEST_PATTERN, MAX_FILE_BYTES, SALT_BYTES } from "../../model/files/parameters.ts";

export const MAX_CONTENT_BYTES = MAX_FILE_BYTES + SALT_BYTES;
/** A trial writes the files, runs the agent's check, and puts the former files back. */
export const TRIAL_TIMEOUT_MS = 25_000;
/** Of the contents in one response. */
export const PIECE_BYTES = 32 * 1024;
export const DIGESTS_PER_REQUEST = 64;

export const digestSchema = Type.String({ pattern: DIGEST_PATTERN });
export const contentSchema = Type.Refine(
  Type.Unsafe<Uint8Array>({}),
  (value) => value instanceof Uint8Array && value.length <= MAX_CONTENT_BYTES,
);
