// What a node remembers of its own fencing. Like the start records, it outlives the process, but not the boot.

import * as Type from "typebox";
import { closed } from "../../model/values/schema.ts";
import { deviceCallSchema } from "../wire/fencer.ts";
import type { Infer } from "../wire/fields.ts";

/** A device with the parameters of one unfencing, and its name for this node. */
const keySchema = closed({ device: deviceCallSchema.properties.device, target: Type.String() });

export const fencingMemorySchema = Type.Object({
  /** One for each device. `next` is a change that was sent to the device, and has not been read back. */
  registrations: Type.Array(closed({ key: keySchema, next: Type.Optional(keySchema) })),
  /** When a key was last read as registered. Only a later confirmation of an operator counts. */
  registeredEpochMs: Type.Number(),
  /** Present once the node knows that it was cut off: the message for the operator. */
  cutOff: Type.Optional(Type.String()),
  /** Present while the node stops its services because it was fenced: the message for the operator. */
  ending: Type.Optional(Type.String()),
});

export interface StorageKey extends Infer<typeof keySchema> {}

export interface FencingMemory extends Infer<typeof fencingMemorySchema> {}

export const NO_MEMORY: FencingMemory = { registrations: [], registeredEpochMs: 0 };

/** The node's next process finds it once the effect has been performed. */
export interface SaveFencingMemory {
  readonly type: "save-fencing-memory";
  readonly memory: FencingMemory;
}
