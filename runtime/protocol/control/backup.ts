// Control API methods for backups. A backup takes several requests, so that each response stays within the limits.

import * as Type from "typebox";
import { fingerprintSchema } from "../../model/records/roster.ts";
import { closed } from "../../model/values/schema.ts";
import { text } from "../../services/wire/fields.ts";
import { sha512 } from "../peer/bundle.ts";
import { logSnapshotSchema } from "../peer/kernel.ts";
import { revisionSchema, secretSchema } from "../peer/secrets.ts";

/** Bounds the values in one response to 8 MiB. */
export const SECRETS_PER_EXPORT = 128;

export const backupSettingsSchema = closed({
  path: Type.String(),
  content: Type.String(),
  /** The keys that `content` lacks, such as `agentEnvironment.TOKEN`. */
  withheld: Type.Array(Type.String()),
  keyFingerprint: fingerprintSchema,
});

export const backupKeysSchema = closed({
  clusterKey: Type.String({ pattern: "^[0-9a-f]{64}$" }),
  nodeFile: Type.String(),
  secrets: Type.Array(secretSchema),
  /** Only in a backup: the contents of the private files, in base64. */
  files: Type.Optional(Type.Array(Type.String())),
});

export const BACKUP_METHODS = {
  /** Returns the cluster's durable state, for a backup. */
  backup: {
    params: closed({}),
    result: closed({ cluster: Type.String(), primary: Type.Boolean(), snapshot: logSnapshotSchema }),
    access: { role: "change", acl: "writes-all", reveals: "its secrets" },
  },
  /**
   * Returns this node's configuration file without the values that may be credentials. `settings` is absent if that
   * file or the key file is invalid now.
   */
  "backup-settings": {
    params: closed({}),
    result: closed({ settings: Type.Optional(backupSettingsSchema) }),
    access: { role: "change", acl: "writes-all", reveals: "the node's configuration file" },
  },
  /** Returns the code of an added plugin in base64, if any member has it. */
  "backup-plugin": {
    params: closed({ sha512 }),
    result: closed({ bytes: Type.Optional(Type.String()) }),
    access: { role: "change", acl: "writes-all", reveals: "the code of a plugin" },
  },
  /**
   * Returns the cluster key, this node's whole configuration file, and those of these secrets and remote nodes' keys
   * that a member has. Only for root and the node's own user. It leaves an event.
   */
  "backup-keys": {
    params: closed({ who: text, revisions: Type.Array(revisionSchema, { maxItems: SECRETS_PER_EXPORT }) }),
    result: backupKeysSchema,
    access: { role: "change", acl: "writes-all", reveals: "its keys and secrets" },
  },
} as const;
