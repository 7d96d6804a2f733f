// Schemas of the health check behind `systole doctor`.

import * as Type from "typebox";
import { closed } from "../../model/values/schema.ts";
import type { Infer } from "../../services/wire/fields.ts";

/** A present or imminent problem of a machine. */
export const findingSchema = closed({
  topic: Type.Enum(["clock", "links", "limits", "names", "space", "version", "watchdog", "cluster"]),
  /** The problem and its consequence. */
  text: Type.String({ maxLength: 4_096 }),
  /** Fixes or locates the problem, when run on that machine. */
  command: Type.String({ maxLength: 4_096 }),
});
export type Finding = Infer<typeof findingSchema>;

const name = Type.String({ maxLength: 256 });
export const unitRequest = { unit: name, resource: name };
/** The timeouts are the longest finite ones of the unit and its parts. */
export const unitInspectionSchema = closed({
  findings: Type.Array(findingSchema, { maxItems: 1_024 }),
  /** The units that their start brings up, and the loaded ones whose start brings them up. */
  pulledIn: Type.Array(name),
  pulledBy: Type.Array(name),
  startTimeoutMs: Type.Optional(Type.Number()),
  stopTimeoutMs: Type.Optional(Type.Number()),
});
export type UnitInspection = Infer<typeof unitInspectionSchema>;

/** The result of one node, for clients. `answer` is absent if the node is busy or too old. */
export const healthCheckSchema = closed({
  node: Type.String(),
  answer: Type.Optional(
    closed({
      version: Type.String(),
      findings: Type.Array(findingSchema),
      /** Smallest clock offset that network delay cannot explain. Negative if that node's clock is behind. */
      clockAheadMs: Type.Number(),
    }),
  ),
});
