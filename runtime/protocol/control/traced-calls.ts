// Schema of the traced plugin calls that `systole dev` fetches from a node.

import type { Static } from "typebox";
import * as Type from "typebox";
import { closed } from "../../model/values/schema.ts";
import type { TracedCall } from "../../plugin-host/contracts.ts";
import { count } from "../peer/kernel.ts";
import type { Proven, Same } from "../peer/type-equality.ts";

/** One call with its capability calls; see runtime/plugin-host/calls/recorder.ts. */
export const tracedCallSchema = closed({
  subject: Type.String(),
  verb: Type.String(),
  tookMs: Type.Number({ minimum: 0 }),
  more: count,
  outcome: Type.String(),
  reason: Type.Optional(Type.String()),
  good: Type.Boolean(),
  deeds: Type.Array(
    closed({
      text: Type.String(),
      tookMs: Type.Number({ minimum: 0 }),
      result: Type.Optional(Type.String()),
      failure: Type.Optional(closed({ denied: Type.Boolean(), text: Type.String() })),
    }),
  ),
  log: Type.Optional(
    Type.Array(
      closed({ level: Type.Enum(["debug", "info", "warn", "error"]), text: Type.String(), afterDeeds: count }),
    ),
  ),
});

/** Compile-time proof that the schema matches the type. */
export type TracedCallProof = Proven<Same<Static<typeof tracedCallSchema>, TracedCall>>;
