// Schemas of what the members contribute to the readiness assessment, and of its publication.
//
// The assessment is the cluster's continual evaluation of whether each service could fail over. A preflight tests
// whether a resource could start on a node. A survey tells where its data would lie there.

import type { Static } from "typebox";
import * as Type from "typebox";
import { given } from "../../kernel/objects.ts";
import type { PreflightFinding } from "../../model/records/preflight/suppliers.ts";
import { surveySchema } from "../../model/records/preflight/survey.ts";
import { ReadinessSchema } from "../../model/status/readiness-schema.ts";
import { closed } from "../../model/values/schema.ts";
import { cibName, type Infer, parameters, value } from "../../services/wire/fields.ts";
import { resourceSchema } from "../../services/wire/operations.ts";
import { versionSchema } from "./kernel.ts";

/** What only the node itself knows. */
export const ownObservationSchema = closed({
  /** Absent without an arbiter, and until it was asked. */
  reachesArbiter: Type.Optional(Type.Boolean()),
  /** The age of the node's oldest power reading, preflight result or answer of the arbiter. */
  ageMs: Type.Optional(Type.Number({ minimum: 0 })),
  fencingProblems: Type.Array(Type.String({ maxLength: 4_096 }), { maxItems: 1_024 }),
  /** The devices that have reported a running node as off. Absent while a member is below `FEATURES.distrustedDevices`. */
  distrustedDevices: Type.Optional(Type.Array(closed({ device: cibName, target: cibName }), { maxItems: 1_024 })),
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

export const knownFaultsResponse = { faults: ReadinessSchema.properties.faults };

/** For all surveys of one request. A command waits for them, and an agent's process may have to start. */
export const SURVEY_TIMEOUT_MS = 3_000;

export const surveyCallSchema = closed({
  resource: resourceSchema,
  parameters,
  isCloned: Type.Boolean(),
  mount: Type.Optional(closed({ directory: value, device: Type.Optional(value) })),
});
export const surveyRequest = { calls: Type.Array(surveyCallSchema, { maxItems: 256 }) };
export const surveyResponse = { surveys: Type.Array(closed({ id: cibName, survey: surveySchema })) };

const MAX_PREFLIGHT_PATHS = 64;

export const preflightRequest = { resource: resourceSchema, parameters, meta: parameters };
export const preflightResponse = {
  result: Type.Union([
    Type.Literal("ready"),
    closed({ unknown: value }),
    closed({
      notReady: value,
      cause: Type.Optional(Type.Enum(["file", "address", "interface", "local"])),
      path: Type.Optional(value),
    }),
  ]),
  paths: Type.Array(value, { maxItems: MAX_PREFLIGHT_PATHS }),
};

/**
 * A preflight result in the form that nodes of 0.3.0 accept, without the members that they reject. An unknown result
 * keeps only its text, so it counts as a doubt even where the check could not have told before a start (`needsStart`).
 */
export function briefFinding({ result, paths }: PreflightFinding) {
  if (result === "ready") return { result, paths: [...paths] };
  if ("unknown" in result) return { result: { unknown: result.unknown }, paths: [] };

  const { notReady, cause, path } = result;
  return {
    result: { notReady, ...given({ cause: cause === "service" || cause === "name" ? undefined : cause, path }) },
    paths: [...paths],
  };
}
