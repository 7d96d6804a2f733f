// Schema of what one node hears of its peers on each link.

import * as Type from "typebox";

const MAX_PEERS = 1_024;
const MAX_LINKS = 64;

const closed = { additionalProperties: false } as const;
const number = Type.Integer({ minimum: 0, maximum: Number.MAX_SAFE_INTEGER });

export const heardSchema = Type.Object(
  {
    /** The numbers of the local links that are not bound. */
    downLinks: Type.Array(number, { maxItems: MAX_LINKS }),
    peers: Type.Array(
      Type.Object(
        {
          id: number,
          /** `silenceMs` is absent until a valid datagram arrives on that link. */
          links: Type.Array(Type.Object({ silenceMs: Type.Optional(number) }, closed), { maxItems: MAX_LINKS }),
        },
        closed,
      ),
      { maxItems: MAX_PEERS },
    ),
  },
  closed,
);
