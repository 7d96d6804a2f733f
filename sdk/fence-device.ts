// The contract of a fence device: how the power of a node is read and switched.
//
// The cluster believes only what was read: it calls `setPower` off and then `power` until that says "off" or the deadline
// has passed. So a device can fail, but it cannot claim a kill that it did not see.

import type { Static, TObject } from "typebox";
import type { Context } from "./context.ts";
import type { Permissions } from "./permissions.ts";
import { brand, type Plugin } from "./plugin.ts";

/** What a device reads. "unknown" is honest; a guessed "off" corrupts data. */
export type Power = "on" | "off" | "unknown";

/** The power of a machine with several supplies, from all of them: it is off when none feeds it. */
export function powerOfAll(powers: readonly Power[]): Power {
  if (powers.includes("on")) return "on";
  return powers.length > 0 && powers.every((power) => power === "off") ? "off" : "unknown";
}

/** For protocols in which a few wrong bits could turn "on" into "off", and services start on that word: "off" is believed when it was read twice. */
export async function readOffTwice(read: () => Promise<Power>): Promise<Power> {
  const power = await read();
  return power === "off" && (await read()) !== "off" ? "unknown" : power;
}

/** What a device knows of the machine that it would switch. */
export interface MachineIdentity {
  /** Of its firmware (SMBIOS), in any spelling. */
  readonly uuid?: string;
  /** As the operating system on it has told the device. */
  readonly hostName?: string;
}

/** Something that a device can switch. */
export interface FenceTarget {
  /** As `power` takes it. */
  readonly target: string;
  /** What people call it, where that is something else. */
  readonly name?: string;
}

/**
 * What an author writes. Every function may be called again when its work is already done. `target` is the victim as the
 * device knows it: what `pcmk_host_map` says for the node, else the node's name.
 */
export interface FenceDeviceSpec<Schema extends TObject = TObject, P extends Permissions = Permissions> {
  /** Also the name of the file; lower case, digits and hyphens. The type in the CIB: `stonith` with type `systole:NAME`. */
  readonly name: string;
  /** One line. */
  readonly summary: string;
  /** Instance parameters: validated, defaults filled in, shown by `systole plugin describe`. `pcmk_*` belong to the host. */
  readonly parameters: Schema;
  readonly permissions?: P;
  /** Memory of the plugin's process, all instances together; 128 if not given. With more it is ended and started again. */
  readonly memoryLimitMiB?: number;
  /** Deadlines to suggest, such as "5s". */
  readonly timeouts?: Partial<Record<"power" | "setPower" | "check", string>>;
  /**
   * How long the machine can run on after the device reads "off", such as "2s" for an outlet: a power supply bridges short gaps. The node counts
   * as off only after that. None if not given, as for a BMC. `pcmk_settle_time` overrides it.
   */
  readonly settleTime?: string;
  /** How long the power stays off in a reboot, such as "5s" for an outlet. Recovery does not wait for it. `pcmk_min_off_time` overrides it. */
  readonly minOffTime?: string;
  /**
   * The parameter with the addresses of BMCs, or of anything else that copes with one session at a time. A node makes one call at a time for each
   * of them, across all devices, and a fence aborts a monitor. A target that is such an address, or `ADDRESS/ANYTHING`, occupies only that one.
   */
  readonly bmcParameter?: string;
  /** Reads the power and changes nothing. Rejects or says "unknown" when in doubt. */
  power(target: string, ctx: Context<Static<Schema>, P>): Promise<Power>;
  /** Switches. May return before the power is gone: the host reads it. Rejects with AgentError `unimplemented` for what the device cannot do. */
  setPower(target: string, want: "on" | "off", ctx: Context<Static<Schema>, P>): Promise<void>;
  /** Everything that it can switch, where it knows that by itself. */
  list?(ctx: Context<Static<Schema>, P>): Promise<readonly FenceTarget[]>;
  /** Which machine it would switch, where it knows: so that a mix-up shows before the wrong one goes off. */
  identity?(target: string, ctx: Context<Static<Schema>, P>): Promise<MachineIdentity>;
  /** Whether the device itself answers; rejects if not. Without it, a device counts as answering. */
  check?(ctx: Context<Static<Schema>, P>): Promise<void>;
}

/** Defines a fence device: checks nothing, runs nothing, returns data. Export it by default from a file of the same name. */
export function defineFenceDevice<Schema extends TObject, const P extends Permissions = Record<never, never>>(
  spec: FenceDeviceSpec<Schema, P>,
): Plugin<"fence-device", FenceDeviceSpec<Schema, P>> {
  return brand("fence-device", spec);
}
