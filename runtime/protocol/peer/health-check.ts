// What nodes ask one another for `systole doctor`: what each finds wrong with its own machine. Kernel and services do not hear of it.

import type { Static } from "typebox";
import * as Type from "typebox";
import type { Proven, Same } from "./type-equality.ts";

/** Something that is wrong with a machine, or soon will be. */
export interface Finding {
  readonly topic: "clock" | "links" | "limits" | "names" | "space" | "version" | "watchdog" | "cluster";
  /** Sentences: what is the case, and what follows. */
  readonly text: string;
  /** What mends it, or shows where it is; for the machine that the finding is about. */
  readonly command: string;
}

export type CheckupMessage =
  | { readonly type: "checkup-wanted"; readonly request: number }
  | {
      readonly type: "checkup-given";
      readonly request: number;
      /** By the clock of who answers: when the question came, and when the answer went. */
      readonly heardEpochMs: number;
      readonly saidEpochMs: number;
      readonly version: string;
      readonly findings: readonly Finding[];
    };

const closed = { additionalProperties: false } as const;
const request = Type.Integer({ minimum: 1, maximum: Number.MAX_SAFE_INTEGER });
const epochMs = Type.Number({ minimum: 0, maximum: Number.MAX_SAFE_INTEGER });

const findingSchema = Type.Object(
  {
    topic: Type.Union([
      Type.Literal("clock"),
      Type.Literal("links"),
      Type.Literal("limits"),
      Type.Literal("names"),
      Type.Literal("space"),
      Type.Literal("version"),
      Type.Literal("watchdog"),
      Type.Literal("cluster"),
    ]),
    text: Type.String({ maxLength: 4_096 }),
    command: Type.String({ maxLength: 4_096 }),
  },
  closed,
);

/** What one node says of its machine, for clients; meaning as in runtime/node/rpc/health-check.ts. */
export const checkupSchema = Type.Object(
  {
    node: Type.String(),
    answer: Type.Optional(
      Type.Object({ version: Type.String(), findings: Type.Array(findingSchema), clockAheadMs: Type.Number() }, closed),
    ),
  },
  closed,
);

export const checkupMessageSchemas = [
  Type.Object({ type: Type.Literal("checkup-wanted"), request }, closed),
  Type.Object(
    {
      type: Type.Literal("checkup-given"),
      request,
      heardEpochMs: epochMs,
      saidEpochMs: epochMs,
      version: Type.String({ maxLength: 64 }),
      findings: Type.Array(findingSchema, { maxItems: 1_024 }),
    },
    closed,
  ),
] as const;

/** The compiler's word that the schemas above say what the types say. */
export type CheckupProofs = [Proven<Same<Static<(typeof checkupMessageSchemas)[number]>, CheckupMessage>>];
