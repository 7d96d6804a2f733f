// Schema of the readiness assessment, as the nodes exchange it and the status shows it. See docs/operate/readiness.md.

import type { Static, TSchema } from "typebox";
import * as Type from "typebox";
import { closed } from "../values/schema.ts";

export const MAX_READINESS_CHARACTERS = 2_000;
export const MAX_FAULTS = 50;
export const MAX_LOSSES = 1_024;
export const MAX_EVIDENCE = 1_024;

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

/** Identifies a fault across assessments. Its command is included because only that names the resource. */
export function faultKey({ code, node, command }: Fault): string {
  return `${code} ${node} ${command}`;
}

const place = { resource: text, node: text };
const ProofSchema = closed({
  ...place,
  epochMs: Type.Number(),
  gapMs: Type.Optional(Type.Number()),
  isConnectOnly: Type.Optional(Type.Boolean({ description: "The check has only opened a TCP connection." })),
});
const list = <Item extends TSchema>(item: Item, maxItems: number, description: string) =>
  Type.Immutable(Type.Array(item, { maxItems, description }));

const EvidenceSchema = closed({
  compared: list(text, MAX_EVIDENCE, "The resources whose files match on all their online nodes."),
  differences: list(
    closed({ ...place, text }),
    MAX_FAULTS,
    "Differences of files that are neither faults nor accepted.",
  ),
  proofs: list(ProofSchema, MAX_EVIDENCE, "The valid proofs of drills. One without `gapMs` had no check."),
});
export type Evidence = Static<typeof EvidenceSchema>;

export const ReadinessSchema = closed(
  {
    verdict: VerdictSchema,
    text,
    isCurrent: Type.Boolean({ description: "False until the present state of the cluster has been assessed." }),
    isFirst: Type.Optional(Type.Boolean({ description: "This node has had no assessment since it started." })),
    ageMs: Type.Optional(
      Type.Number({
        minimum: 0,
        description: "The age of the oldest check behind the verdict. Absent unless it is current.",
      }),
    ),
    losses: list(
      closed({ node: text, verdict: VerdictSchema, text }),
      MAX_LOSSES,
      "The outcome of the loss of each online node.",
    ),
    faults: list(
      FaultSchema,
      MAX_FAULTS,
      "Defects that endanger a failover. They are among the problems of the status, too.",
    ),
    unconfirmed: Type.Optional(
      list(FaultSchema, MAX_FAULTS, "Missing files and failing failovers, until they have lasted for a minute."),
    ),
    evidence: Type.Optional(EvidenceSchema),
  },
  { description: "Whether the cluster survives the loss of any one node." },
);
export type Readiness = Static<typeof ReadinessSchema>;
