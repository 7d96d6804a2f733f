// Control API methods for the cluster's secrets. Only `secret-get` returns a value.

import * as Type from "typebox";
import { closed } from "../../model/values/schema.ts";
import { text } from "../../services/wire/fields.ts";
import { secretNameSchema, secretValueSchema } from "../peer/secrets.ts";

const names = Type.Array(Type.String());

const confirmationsSchema = closed({ confirmed: names, unconfirmed: names });

const listedSecretSchema = closed({
  name: Type.String(),
  changedEpochMs: Type.Optional(Type.Number()),
  usedBy: names,
  storedOn: names,
  missingOn: names,
  unknownOn: names,
});

export const SECRET_METHODS = {
  /**
   * Creates a secret or replaces its value. `confirmed` lists the nodes that have it on disk and use it. The
   * `unconfirmed` ones fetch it when they return. Needs quorum.
   */
  "secret-set": {
    params: closed({ who: text, name: secretNameSchema, value: secretValueSchema }),
    result: confirmationsSchema,
    access: { role: "change", acl: "writes-all", isRefusedWhileStopping: true },
  },
  /**
   * Reads this node's copy of the current value. Fails with `not-found` if the secret is not set, or if no member has
   * its value.
   */
  "secret-get": {
    params: closed({ who: text, name: secretNameSchema }),
    result: closed({ value: secretValueSchema }),
    access: { role: "change", acl: "writes-all", reveals: "a secret" },
  },
  /**
   * Deletes a secret. Without `force`, fails with `needed` while the configuration refers to it. `confirmed` lists the
   * nodes that have erased the value.
   */
  "secret-delete": {
    params: closed({ who: text, name: secretNameSchema, force: Type.Optional(Type.Boolean()) }),
    result: confirmationsSchema,
    access: { role: "change", acl: "writes-all", isRefusedWhileStopping: true },
  },
  /**
   * Lists the secrets, without their values. One that the configuration refers to, but that is not set, has no
   * `changedEpochMs`. `unknownOn` lists the nodes that did not respond. Without `hasQuorum`, the list may be out of
   * date.
   */
  "secret-list": {
    params: closed({}),
    result: closed({ secrets: Type.Array(listedSecretSchema), hasQuorum: Type.Boolean() }),
    access: { role: "change", acl: "writes-all", reveals: "which secrets the nodes store" },
  },
} as const;
