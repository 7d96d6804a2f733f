// The result of `systole fencing`: for each node, the power readings through its fence devices.

import type { Static } from "typebox";
import * as Type from "typebox";
import { closed } from "../../model/values/schema.ts";
import { powerReadingSchema } from "../peer/power-status.ts";

export const fencingBoardSchema = closed({
  nodes: Type.Array(
    closed({
      name: Type.String(),
      devices: Type.Array(
        closed({
          id: Type.String(),
          type: Type.String(),
          /** Whether the device would power off this node's machine or another. Absent if that is unknown. */
          machine: Type.Optional(Type.Union([Type.Literal("same"), Type.Literal("other")])),
          readings: Type.Array(
            closed({
              from: Type.String(),
              ...Type.Omit(powerReadingSchema, ["node", "device", "type"]).properties,
            }),
          ),
        }),
      ),
    }),
  ),
  /** The members that responded, and those that did not. */
  readers: Type.Array(Type.String()),
  silent: Type.Array(Type.String()),
});

export type FencingBoard = Static<typeof fencingBoardSchema>;
