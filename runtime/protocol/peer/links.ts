// Schema of what one node hears of its peers on each link.

import * as Type from "typebox";
import { closed } from "../../model/values/schema.ts";

const MAX_PEERS = 1_024;
const MAX_LINKS = 64;

const number = Type.Integer({ minimum: 0, maximum: Number.MAX_SAFE_INTEGER });

export const heardSchema = closed({
  /** The numbers of the local links that are not bound. */
  downLinks: Type.Array(number, { maxItems: MAX_LINKS }),
  peers: Type.Array(
    closed({
      id: number,
      /** `silenceMs` is absent until a valid datagram arrives on that link. */
      links: Type.Array(closed({ silenceMs: Type.Optional(number) }), { maxItems: MAX_LINKS }),
    }),
    { maxItems: MAX_PEERS },
  ),
});
