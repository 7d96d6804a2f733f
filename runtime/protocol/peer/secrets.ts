// Schemas of the cluster's secrets, as nodes exchange and store them.

import * as Type from "typebox";
import {
  MAX_SECRET_BYTES,
  REVISION_PATTERN,
  SECRET_NAME_PATTERN,
  STORED_NAME_PATTERN,
} from "../../model/records/cluster-secrets.ts";
import { closed } from "../../model/values/schema.ts";
import type { Infer } from "../../services/wire/fields.ts";
import { versionSchema } from "./kernel.ts";

/** Bounds one response to about a megabyte. */
export const SECRETS_PER_RESPONSE = 16;

export const secretNameSchema = Type.String({ pattern: SECRET_NAME_PATTERN });
export const storedNameSchema = Type.String({ pattern: STORED_NAME_PATTERN });
export const revisionSchema = Type.String({ pattern: REVISION_PATTERN });
/** A value has no zero byte, because that would end an environment variable. */
export const secretValueSchema = Type.String({ minLength: 1, maxLength: MAX_SECRET_BYTES, pattern: "^[^\\u0000]*$" });

/** One value of a secret. It never changes. */
export const secretSchema = closed({
  name: storedNameSchema,
  revision: revisionSchema,
  /** Only the change that directly follows this version of the configuration can make it the current revision. */
  base: versionSchema,
  value: secretValueSchema,
});
export type Secret = Infer<typeof secretSchema>;
