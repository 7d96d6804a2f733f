// Schema of the readiness assessment, as the nodes exchange it and the status shows it. See docs/readiness.md.

import Type, { type Static } from "typebox";

export const MAX_READINESS_CHARACTERS = 2_000;
export const MAX_FAULTS = 50;
export const MAX_LOSSES = 1_024;

const closed = { additionalProperties: false } as const;
const text = Type.String({ maxLength: MAX_READINESS_CHARACTERS });

const VerdictSchema = Type.Enum(["survives", "fails", "unknown"]);
export type Verdict = Static<typeof VerdictSchema>;

const FaultSchema = Type.Object(
  {
    code: Type.String({ maxLength: 64 }),
    text,
    command: Type.String({ maxLength: MAX_READINESS_CHARACTERS, description: "Helps to diagnose it." }),
    node: Type.Optional(text),
  },
  closed,
);
export type Fault = Static<typeof FaultSchema>;

export const ReadinessSchema = Type.Object(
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
      Type.Array(Type.Object({ node: text, verdict: VerdictSchema, text }, closed), {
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
  { ...closed, description: "Whether the cluster survives the loss of any one node." },
);
export type Readiness = Static<typeof ReadinessSchema>;
