// Schema of what the coordinator is doing. The CIB cannot tell: it gets an operation only with its result.

import * as Type from "typebox";
import { MoveSchema } from "../../model/status/schema.ts";
import { count, nodeId } from "./kernel.ts";

/** Of each list. */
export const MAX_ACTIVITY_ITEMS = 500;

const closed = { additionalProperties: false } as const;
const list = <Item extends Type.TSchema>(item: Item) => Type.Array(item, { maxItems: MAX_ACTIVITY_ITEMS });

export const activitySchema = Type.Object(
  {
    transition: Type.Optional(
      Type.Object(
        { number: count, actions: count, confirmed: count, reason: Type.String(), moves: list(MoveSchema) },
        closed,
      ),
    ),
    /** Descriptions and ages of operations and fences, oldest first. */
    inFlight: list(Type.Object({ what: Type.String(), sinceMs: Type.Number({ minimum: 0 }) }, closed)),
    /** The operations whose results it awaits. */
    operations: list(
      Type.Object(
        { action: Type.String(), resource: Type.String(), node: Type.Union([nodeId, Type.String()]) },
        closed,
      ),
    ),
  },
  closed,
);
