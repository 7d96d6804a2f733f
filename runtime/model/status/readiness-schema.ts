// Schema of the readiness assessment, as the nodes exchange it and the status shows it. See docs/readiness.md.

import Type, { type Static } from "typebox";
import { closed } from "../values/schema.ts";

export const MAX_READINESS_CHARACTERS = 2_000;
export const MAX_FAULTS = 50;
export const MAX_LOSSES = 1_024;
/** The code of the faults that the comparison of files finds. */
export const MISSING_FILE = "missing-file";

const text = Type.String({ maxLength: MAX_READINESS_CHARACTERS });

const VerdictSchema = Type.Enum(["survives", "fails", "unknown"]);
export type Verdict = Static<typeof VerdictSchema>;

const FaultSchema = closed({
  code: Type.String({ maxLength: 64 }),
  text,
  command: Type.String({ maxLength: MAX_READINESS_CHARACTERS, description: "Helps to diagnose it." }),
  node: Type.Optional(text),
});
export type Fault = Static<typeof FaultSchema>;

export const ReadinessSchema = closed(
  {
    verdict: VerdictSchema,
    text,
    isCurrent: Type.Boolean({ description: "False until the present state of the cluster has been assessed." }),
    ageMs: Type.Optional(
      Type.Number({
        minimum: 0,
        description: "The age of the oldest check behind the verdict. Absent unless it is current.",
      }),
    ),
    losses: Type.Immutable(
      Type.Array(closed({ node: text, verdict: VerdictSchema, text }), {
        maxItems: MAX_LOSSES,
        description: "The outcome of the loss of each online node.",
      }),
    ),
    faults: Type.Immutable(
      Type.Array(FaultSchema, {
        maxItems: MAX_FAULTS,
        description: "Defects that endanger a failover. They are among the problems of the status, too.",
      }),
    ),
  },
  { description: "Whether the cluster survives the loss of any one node." },
);
export type Readiness = Static<typeof ReadinessSchema>;
