// Schemas of what the members contribute to the readiness assessment, and of its publication.

import type { Static } from "typebox";
import * as Type from "typebox";
import { ReadinessSchema } from "../../model/status/readiness-schema.ts";
import { versionSchema } from "./kernel.ts";
import type { Immutable } from "./type-equality.ts";

const closed = { additionalProperties: false } as const;

/** What only the node itself knows. */
export const ownObservationSchema = Type.Object(
  {
    /** Absent without an arbiter, and until it was asked. */
    reachesArbiter: Type.Optional(Type.Boolean()),
    /** Of its oldest power reading, preflight result or answer of the arbiter. */
    ageMs: Type.Optional(Type.Number({ minimum: 0 })),
    fencingProblems: Type.Array(Type.String({ maxLength: 4_096 }), { maxItems: 1_024 }),
  },
  closed,
);
export type OwnObservation = Immutable<Static<typeof ownObservationSchema>>;

export const observationSchema = Type.Object(
  {
    node: Type.String(),
    ...ownObservationSchema.properties,
    /** Smallest offset from the clock of the asking node that network delay cannot explain. */
    clockAheadMs: Type.Number(),
  },
  closed,
);
export type Observation = Immutable<Static<typeof observationSchema>>;

/** The state of the cluster that an assessment is about. */
const basisSchema = Type.Object({ view: Type.String({ maxLength: 256 }), version: versionSchema }, closed);
export type Basis = Immutable<Static<typeof basisSchema>>;

export const publicationSchema = Type.Object(
  { basis: basisSchema, validForMs: Type.Number({ minimum: 0 }), readiness: ReadinessSchema },
  closed,
);
export type Publication = Static<typeof publicationSchema>;
