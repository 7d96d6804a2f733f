// What nodes ask one another about fence devices: which power each of them reads. Kernel and services do not hear of it.

import type { Static } from "typebox";
import * as Type from "typebox";
import type { MachineIdentity } from "../../os/machine-identity.ts";
import type { Proven, Same } from "./type-equality.ts";

/** One device asked for one node, as nodes tell it. */
export interface ToldReading {
  /** Whose power was read. */
  readonly node: string;
  readonly device: string;
  /** Such as systole:redfish. */
  readonly type: string;
  /** Absent when it could not be read. */
  readonly power?: "on" | "off" | "unknown";
  /** Why it could not be read; a sentence. */
  readonly problem?: string;
  readonly tookMs: number;
}

/** The same with all that is known of it. */
export interface PowerReading extends ToldReading {
  /** Which machine the device would switch, where it knows. */
  readonly machine?: MachineIdentity;
}

/** What a device knows as the machine of a node. */
export interface KnownMachine {
  readonly node: string;
  readonly device: string;
  readonly machine: MachineIdentity;
}

export type PowerMessage =
  | { readonly type: "powers-wanted"; readonly request: number }
  /** Before the powers, and apart from them: nodes of earlier builds drop this one and take those. */
  | {
      readonly type: "machines-given";
      readonly request: number;
      readonly self: MachineIdentity;
      readonly known: readonly KnownMachine[];
    }
  | { readonly type: "powers-given"; readonly request: number; readonly readings: readonly ToldReading[] };

const closed = { additionalProperties: false } as const;
const request = Type.Integer({ minimum: 1, maximum: Number.MAX_SAFE_INTEGER });
const name = Type.String({ maxLength: 1_024 });
/** Devices times nodes. */
const MAX_READINGS = 65_536;

const machine = Type.Object({ uuid: Type.Optional(name), hostName: Type.Optional(name) }, closed);

/** A reading as data of other nodes, and for clients. */
export const powerReadingSchema = Type.Object(
  {
    node: name,
    device: name,
    type: name,
    power: Type.Optional(Type.Union([Type.Literal("on"), Type.Literal("off"), Type.Literal("unknown")])),
    problem: Type.Optional(Type.String({ maxLength: 4_096 })),
    tookMs: Type.Number({ minimum: 0 }),
  },
  closed,
);

export const powerMessageSchemas = [
  Type.Object({ type: Type.Literal("powers-wanted"), request }, closed),
  Type.Object(
    {
      type: Type.Literal("powers-given"),
      request,
      readings: Type.Array(powerReadingSchema, { maxItems: MAX_READINGS }),
    },
    closed,
  ),
  Type.Object(
    {
      type: Type.Literal("machines-given"),
      request,
      self: machine,
      known: Type.Array(Type.Object({ node: name, device: name, machine }, closed), { maxItems: MAX_READINGS }),
    },
    closed,
  ),
] as const;

/** The compiler's word that the schemas above say what the types say. */
export type PowerProofs = [Proven<Same<Static<(typeof powerMessageSchemas)[number]>, PowerMessage>>];
