// Schemas of the power states that a node reads through its fence devices.

import type { Static } from "typebox";
import * as Type from "typebox";
import { closed, type Immutable } from "../../model/values/schema.ts";
import { literals } from "../../services/wire/fields.ts";

/** For reading all nodes through all devices. Whatever is not read by then is reported as unread. */
export const POWER_CHECK_TIMEOUT_MS = 40_000;
/** The `problem` of a reading that was skipped. It says nothing about the device. */
export const NO_TIME = "It was not read: there was no time left, or the device is busy with a fence. Ask again.";
/** Devices times nodes. */
const MAX_READINGS = 65_536;

const name = Type.String({ maxLength: 1_024 });

export const machineSchema = closed({ uuid: Type.Optional(name), hostName: Type.Optional(name) });

/** The power state of one node, read through one device. */
export const powerReadingSchema = closed({
  node: name,
  device: name,
  /** Such as systole:redfish. */
  type: name,
  /** Absent if the read failed; `problem` then says why. */
  power: Type.Optional(literals("on", "off", "unknown")),
  problem: Type.Optional(Type.String({ maxLength: 4_096 })),
  tookMs: Type.Number({ minimum: 0 }),
});
export const powerReadingsSchema = Type.Array(powerReadingSchema, { maxItems: MAX_READINGS });

/** The machine that each device would power off for each node. */
export const knownMachinesSchema = Type.Array(closed({ node: name, device: name, machine: machineSchema }), {
  maxItems: MAX_READINGS,
});

export type PowerReading = Immutable<Static<typeof powerReadingSchema> & { machine?: Static<typeof machineSchema> }>;

/**
 * What a reading says about its device. `mustBeOn`: the node is known to run, and the device to have no reason to say
 * otherwise. Every command and the node's own monitor judge a reading here.
 */
export function rateReading(
  { power, problem }: Pick<PowerReading, "power" | "problem">,
  mustBeOn: boolean,
): "works" | "skipped" | "wrongly-off" | "fails" {
  if (problem === NO_TIME) return "skipped";
  if (power === "off" && mustBeOn) return "wrongly-off";
  return power === "on" || power === "off" ? "works" : "fails";
}
