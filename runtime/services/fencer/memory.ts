// What a node remembers of its own fencing. Like the start records, it outlives the process, but not the boot.

import * as Type from "typebox";
import { closed } from "../../model/values/schema.ts";
import { deviceCallSchema } from "../wire/fencer.ts";
import type { Infer } from "../wire/fields.ts";

/**
 * A storage key, by which a node is registered: the device with the parameters of one unfencing, and the device's name
 * for this node.
 */
const keySchema = closed({ device: deviceCallSchema.properties.device, target: Type.String() });

export const fencingMemorySchema = Type.Object({
  /** One entry for each device. `next` is a changed key that was sent to the device, and has not been read back. */
  registrations: Type.Array(closed({ key: keySchema, next: Type.Optional(keySchema) })),
  /**
   * When a key was last read as registered. An operator's confirmation that the node is off counts only if it is later.
   */
  registeredEpochMs: Type.Number(),
  /** Present once the node knows that it was cut off: the message for the operator. */
  cutOff: Type.Optional(Type.String()),
  /** Present while the node stops its services because it was fenced: the message for the operator. */
  ending: Type.Optional(Type.String()),
  /** True from the "off" to the "on" of a reboot of the node's only peer (peer-reboot.ts). */
  isPeerRebooting: Type.Optional(Type.Boolean()),
});

export interface StorageKey extends Infer<typeof keySchema> {}

export interface FencingMemory extends Infer<typeof fencingMemorySchema> {}

export const NO_MEMORY: FencingMemory = { registrations: [], registeredEpochMs: 0 };

/** Stores the memory. Once this effect has been performed, the node's next process will find it. */
export interface SaveFencingMemory {
  readonly type: "save-fencing-memory";
  readonly memory: FencingMemory;
}
