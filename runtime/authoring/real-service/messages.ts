// The messages between `systole conform --real` and its program in the isolation.

import type { Static } from "typebox";
import * as Type from "typebox";
import { Verdict } from "../verdict.ts";
import { Outside } from "./isolation/verify.ts";

const Parameters = Type.Record(Type.String(), Type.String());

export const Request = Type.Object({
  outside: Outside,
  source: Type.Object({
    shown: Type.String(),
    module: Type.String(),
    text: Type.String(),
    fullTrust: Type.Optional(Type.Literal(true)),
  }),
  parameters: Parameters,
  /** The parameters in which a second instance differs. */
  sibling: Type.Optional(Parameters),
  setup: Type.Optional(Type.String()),
  /** Default: all that apply to the agent. */
  rules: Type.Optional(Type.Array(Type.String())),
  skipped: Type.Array(Type.String()),
});
export type Request = Static<typeof Request>;

const RealReport = Type.Object({
  plugin: Type.String(),
  /** The `because` of an unchecked rule is a clause. */
  verdicts: Type.Array(Verdict),
  /** What the service lacked in the isolation, so that it did not start: "systemd". */
  needs: Type.Optional(Type.String()),
});
export type RealReport = Static<typeof RealReport>;

export const Message = Type.Union([
  Type.Object({ checking: Type.String() }),
  Type.Object({ report: RealReport }),
  Type.Object({ code: Type.String(), problem: Type.String() }),
]);
export type Message = Static<typeof Message>;
