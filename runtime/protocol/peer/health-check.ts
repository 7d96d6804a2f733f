// Schemas of the health check behind `systole doctor`.

import * as Type from "typebox";
import { TopicSchema } from "../../model/status/problem-schema.ts";
import { closed } from "../../model/values/schema.ts";
import type { Infer } from "../../services/wire/fields.ts";

/** The codes of a machine's problems. Each is the key of a row in runtime/advice/table/machines.ts. */
export type MachineCode =
  | "address-not-kept"
  | "boot-disabled"
  | "changes-discarded"
  | "host-name-wrong"
  | "link-mtu"
  | "mounted-outside"
  | "observer-failed"
  | "pair-without-quorum"
  | "priority-denied"
  | "restarted-outside"
  | "secret-missing"
  | "space-low"
  | "started-outside"
  | "tracking-by-marks"
  | "unit-setting"
  | "unit-uncovered"
  | "unit-untied"
  | "watchdog-missing";

/** A present or imminent problem of a machine. */
export const machineResultSchema = closed({
  code: Type.Optional(Type.String({ maxLength: 64 })),
  topic: TopicSchema,
  /** The problem and its consequence. */
  text: Type.String({ maxLength: 4_096 }),
  /** Fixes or locates the problem, when run on that machine. */
  command: Type.String({ maxLength: 4_096 }),
});
export type ReceivedResult = Infer<typeof machineResultSchema>;
export type MachineResult = ReceivedResult & { readonly code: MachineCode };

const name = Type.String({ maxLength: 256 });
export const unitRequest = { unit: name, resource: name, listsRestartFiles: Type.Optional(Type.Boolean()) };
/** The timeouts are the longest finite ones of the unit and its parts. */
export const unitInspectionSchema = closed({
  findings: Type.Array(machineResultSchema, { maxItems: 1_024 }),
  /** The units that a start of this unit or its parts brings up, and the loaded units whose start brings them up. */
  pulledIn: Type.Array(name),
  pulledBy: Type.Array(name),
  startTimeoutMs: Type.Optional(Type.Number()),
  stopTimeoutMs: Type.Optional(Type.Number()),
  /** With `listsRestartFiles`: the parameters of the files that a reload would not apply. */
  restartFiles: Type.Optional(Type.Array(Type.String())),
});
export type UnitInspection = Infer<typeof unitInspectionSchema>;

/** The result of one node, for clients. `answer` is absent if the node is busy or too old. */
export const healthCheckSchema = closed({
  node: Type.String(),
  answer: Type.Optional(
    closed({
      version: Type.String(),
      findings: Type.Array(machineResultSchema),
      /** Smallest clock offset that network delay cannot explain. Negative if that node's clock is behind. */
      clockAheadMs: Type.Number(),
    }),
  ),
});
