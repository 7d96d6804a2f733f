// Schema of the traced plugin calls that `systole dev` fetches from a node.

import type { Static } from "typebox";
import * as Type from "typebox";
import type { TracedCall } from "../../plugin-host/contracts.ts";
import { count } from "../peer/kernel.ts";
import type { Proven, Same } from "../peer/type-equality.ts";

const closed = { additionalProperties: false } as const;

/** One call with its capability calls; see runtime/plugin-host/calls/recorder.ts. */
export const tracedCallSchema = Type.Object(
  {
    subject: Type.String(),
    verb: Type.String(),
    tookMs: Type.Number({ minimum: 0 }),
    more: count,
    outcome: Type.String(),
    reason: Type.Optional(Type.String()),
    good: Type.Boolean(),
    deeds: Type.Array(
      Type.Object(
        {
          text: Type.String(),
          tookMs: Type.Number({ minimum: 0 }),
          result: Type.Optional(Type.String()),
          failure: Type.Optional(Type.Object({ denied: Type.Boolean(), text: Type.String() }, closed)),
        },
        closed,
      ),
    ),
    log: Type.Optional(
      Type.Array(
        Type.Object(
          { level: Type.Enum(["debug", "info", "warn", "error"]), text: Type.String(), afterDeeds: count },
          closed,
        ),
      ),
    ),
  },
  closed,
);

/** Compile-time proof that the schema matches the type. */
export type TracedCallProof = Proven<Same<Static<typeof tracedCallSchema>, TracedCall>>;
