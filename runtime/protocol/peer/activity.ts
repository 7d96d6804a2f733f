// Schema of what the coordinator is doing. The CIB cannot tell, because it records an operation only with its result.

import * as Type from "typebox";
import { MoveSchema } from "../../model/status/schema.ts";
import { closed } from "../../model/values/schema.ts";
import { count, nodeId } from "../../services/wire/fields.ts";

/** The limit of each list. */
export const MAX_ACTIVITY_ITEMS = 500;

const list = <Item extends Type.TSchema>(item: Item) => Type.Array(item, { maxItems: MAX_ACTIVITY_ITEMS });

export const activitySchema = closed({
  transition: Type.Optional(
    closed({ number: count, actions: count, confirmed: count, reason: Type.String(), moves: list(MoveSchema) }),
  ),
  /** Descriptions and ages of operations and fences, oldest first. */
  inFlight: list(closed({ what: Type.String(), sinceMs: Type.Number({ minimum: 0 }) })),
  /** The operations whose results it awaits. */
  operations: list(
    closed({ action: Type.String(), resource: Type.String(), node: Type.Union([nodeId, Type.String()]) }),
  ),
});
