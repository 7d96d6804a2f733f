// Control API methods for the cluster's secrets. Only `secret-get` returns a value.

import * as Type from "typebox";
import { text } from "../peer/kernel.ts";
import { secretNameSchema, secretValueSchema } from "../peer/secrets.ts";

const closed = { additionalProperties: false } as const;
const names = Type.Array(Type.String());

const confirmationsSchema = Type.Object({ confirmed: names, unconfirmed: names }, closed);

const listedSecretSchema = Type.Object(
  {
    name: Type.String(),
    changedEpochMs: Type.Optional(Type.Number()),
    usedBy: names,
    storedOn: names,
    missingOn: names,
    unknownOn: names,
  },
  closed,
);

export const SECRET_METHODS = {
  /**
   * Creates a secret or replaces its value. `confirmed` lists the nodes that have it on disk and use it. The
   * `unconfirmed` ones fetch it when they return. Needs quorum, and feature level 6 on all members.
   */
  "secret-set": {
    params: Type.Object({ who: text, name: secretNameSchema, value: secretValueSchema }, closed),
    result: confirmationsSchema,
  },
  /**
   * Reads this node's copy of the current value. Fails with `not-found` if the secret is not set, or if no member has
   * its value.
   */
  "secret-get": {
    params: Type.Object({ who: text, name: secretNameSchema }, closed),
    result: Type.Object({ value: secretValueSchema }, closed),
  },
  /**
   * Deletes a secret. Without `force`, fails with `needed` while the configuration refers to it. `confirmed` lists the
   * nodes that have erased the value.
   */
  "secret-delete": {
    params: Type.Object({ who: text, name: secretNameSchema, force: Type.Optional(Type.Boolean()) }, closed),
    result: confirmationsSchema,
  },
  /**
   * Lists the secrets, without their values. One that the configuration refers to, but that is not set, has no
   * `changedEpochMs`. `unknownOn` lists the nodes that did not respond. Without `hasQuorum`, the list may be out of
   * date.
   */
  "secret-list": {
    params: Type.Object({}, closed),
    result: Type.Object({ secrets: Type.Array(listedSecretSchema), hasQuorum: Type.Boolean() }, closed),
  },
} as const;
