// Schema of what one node hears of its peers on each link.

import * as Type from "typebox";
import { closed } from "../../model/values/schema.ts";
import { count } from "../../services/wire/fields.ts";

const MAX_PEERS = 1_024;
const MAX_LINKS = 64;

export const heardSchema = closed({
  /** The numbers of the local links that are not bound. */
  downLinks: Type.Array(count, { maxItems: MAX_LINKS }),
  peers: Type.Array(
    closed({
      id: count,
      /** `silenceMs` is absent until a valid datagram arrives on that link. */
      links: Type.Array(closed({ silenceMs: Type.Optional(count) }), { maxItems: MAX_LINKS }),
    }),
    { maxItems: MAX_PEERS },
  ),
});
