// Control API methods for the keys of remote and guest nodes. No method returns a key.

import * as Type from "typebox";
import { closed } from "../../model/values/schema.ts";
import { text } from "../peer/kernel.ts";
import { secretNameSchema } from "../peer/secrets.ts";
import { invitationMsSchema, invitationSchema } from "./members.ts";

export const REMOTE_METHODS = {
  /**
   * Issues a token with which the machine of a configured remote or guest node gets a key of its own, or replaces it.
   * Revokes the node's previous token. The connection of a remote node without a key is disabled until the machine has
   * joined.
   */
  "remote-invite": {
    params: closed({ who: text, node: secretNameSchema, forMs: invitationMsSchema }),
    result: invitationSchema,
  },
  /**
   * Erases the key and the invitation of a remote or guest node. Fails with `needed` unless the node is known to run
   * nothing.
   */
  "remote-revoke": {
    params: closed({ who: text, node: secretNameSchema }),
    result: closed({ changed: Type.Boolean() }),
  },
} as const;
