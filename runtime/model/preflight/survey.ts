// Schema of a survey: where the data of one resource lies on one node. It holds only observations, so it stays valid
// when groups, constraints or options change. local-data.ts judges it.

import * as Type from "typebox";
import { closed } from "../values/schema.ts";

const line = Type.String({ maxLength: 4_096, pattern: "^[^\\x00-\\x1f\\x7f-\\x9f]*$" });

const locationSchema = closed({
  /** As declared, and so comparable between nodes. */
  path: line,
  /** With its links resolved, if that differs. */
  realPath: Type.Optional(line),
  /** Of its file system. For a device, its own path. */
  mountPoint: line,
  storage: Type.Enum(["shared", "local", "unknown"]),
  /** Of that mount or device. It is equal on two nodes only if they run on one kernel, and see the same. */
  identity: Type.Optional(line),
});
export type DataLocation = Type.Static<typeof locationSchema>;

export const surveySchema = closed({
  data: Type.Immutable(Type.Array(locationSchema, { maxItems: 512 })),
  /** Of a file system resource: its mount point, if links lead elsewhere. */
  mountPoint: Type.Optional(line),
  /** Why data may be missing from the list. */
  failure: Type.Optional(line),
});
export type Survey = Type.Static<typeof surveySchema>;
