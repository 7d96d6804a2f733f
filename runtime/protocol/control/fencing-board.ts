// The result of `systole fencing`: for each node, the power readings through its fence devices.

import type { Static } from "typebox";
import * as Type from "typebox";
import { powerReadingSchema } from "../peer/power-status.ts";

const closed = { additionalProperties: false } as const;

export const fencingBoardSchema = Type.Object(
  {
    nodes: Type.Array(
      Type.Object(
        {
          name: Type.String(),
          devices: Type.Array(
            Type.Object(
              {
                id: Type.String(),
                type: Type.String(),
                /** Whether the device would power off this node's machine or another. Absent if that is unknown. */
                machine: Type.Optional(Type.Union([Type.Literal("same"), Type.Literal("other")])),
                readings: Type.Array(
                  Type.Object(
                    {
                      from: Type.String(),
                      ...Type.Omit(powerReadingSchema, ["node", "device", "type"]).properties,
                    },
                    closed,
                  ),
                ),
              },
              closed,
            ),
          ),
        },
        closed,
      ),
    ),
    /** The members that responded, and those that did not. */
    readers: Type.Array(Type.String()),
    silent: Type.Array(Type.String()),
  },
  closed,
);

export type FencingBoard = Static<typeof fencingBoardSchema>;
