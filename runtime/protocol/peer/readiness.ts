// Schemas of what the members contribute to the readiness assessment, and of its publication.

import type { Static } from "typebox";
import * as Type from "typebox";
import { ReadinessSchema } from "../../model/status/readiness-schema.ts";
import { closed } from "../../model/values/schema.ts";
import type { Infer } from "../../services/wire/fields.ts";
import { versionSchema } from "./kernel.ts";

/** What only the node itself knows. */
export const ownObservationSchema = closed({
  /** Absent without an arbiter, and until it was asked. */
  reachesArbiter: Type.Optional(Type.Boolean()),
  /** Of its oldest power reading, preflight result or answer of the arbiter. */
  ageMs: Type.Optional(Type.Number({ minimum: 0 })),
  fencingProblems: Type.Array(Type.String({ maxLength: 4_096 }), { maxItems: 1_024 }),
});

export const observationSchema = closed({
  node: Type.String(),
  ...ownObservationSchema.properties,
  /** Smallest offset from the clock of the asking node that network delay cannot explain. */
  clockAheadMs: Type.Number(),
});
export type Observation = Infer<typeof observationSchema>;

/** The state of the cluster that an assessment is about. */
const basisSchema = closed({ view: Type.String({ maxLength: 256 }), version: versionSchema });
export type Basis = Infer<typeof basisSchema>;

export const publicationSchema = closed({
  basis: basisSchema,
  validForMs: Type.Number({ minimum: 0 }),
  readiness: ReadinessSchema,
});
export type Publication = Static<typeof publicationSchema>;
