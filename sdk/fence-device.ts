// The contract of a fence device, which reads and switches the power of nodes.
//
// The cluster trusts only readings: after `setPower` off, it polls `power` until that returns "off" or the deadline
// passes. A device can fail, but it cannot confirm a fence that it did not observe.

import type { Static, TObject } from "typebox";
import type { Context } from "./context.ts";
import type { Permissions } from "./permissions.ts";
import { brand, type Plugin } from "./plugin.ts";
import type { UnsafeSetting } from "./unsafe-settings.ts";

/** A power reading. Return "unknown" when in doubt: a wrong "off" corrupts data. */
export type Power = "on" | "off" | "unknown";

/** Combines the readings of a machine with several power supplies. It is off only if all are off. */
export function powerOfAll(powers: readonly Power[]): Power {
  if (powers.includes("on")) return "on";
  return powers.length > 0 && powers.every((power) => power === "off") ? "off" : "unknown";
}

/** Returns "off" only after two such readings. For protocols in which a few corrupt bits could turn "on" into "off". */
export async function readOffTwice(read: () => Promise<Power>): Promise<Power> {
  const power = await read();
  return power === "off" && (await read()) !== "off" ? "unknown" : power;
}

/** The identity of a target machine, as far as the device knows it. */
export interface MachineIdentity {
  /** The SMBIOS UUID, in any spelling. */
  readonly uuid?: string;
  /** The host name that its operating system reported to the device. */
  readonly hostName?: string;
}

/** A machine or outlet that a device can switch. */
export interface FenceTarget {
  /** The argument for `power`. */
  readonly target: string;
  /** Its display name, if that differs. */
  readonly name?: string;
}

/** What the cluster may assume about a fence device. */
export interface FenceTraits {
  /**
   * How long a machine may keep running after `setPower` off is called, including the login and any queue in the
   * device, such as "30s". The cluster allows for this time in the default timeout, and in the head start that one of
   * two nodes gets when they race to fence each other. Default and minimum: "4s". `pcmk_switch_time` overrides it.
   */
  readonly switchTime?: string;
  /**
   * The outage that takes down both a target and the device's ability to fence it: the loss of the target's `power` for
   * a BMC, of its `host` for a hypervisor, of its `zone` for a cloud. The failover assessment warns if a node has only
   * such devices. Default: `nothing`, as for a switched outlet.
   */
  readonly failsWith?: "nothing" | "power" | "host" | "zone";
}

/**
 * The definition of a fence device. Every function must be idempotent. `target` is the node's entry in `pcmk_host_map`,
 * or else its name.
 */
export interface FenceDeviceSpec<Schema extends TObject = TObject, P extends Permissions = Permissions> {
  /** Also the file name: lower-case letters, digits and hyphens. In the CIB: class `stonith`, type `systole:NAME`. */
  readonly name: string;
  /** One line. */
  readonly summary: string;
  /** Schema of the instance parameters. The host handles `pcmk_*`. */
  readonly parameters: Schema;
  /** Combinations of parameters that the cluster refuses in a change. */
  readonly unsafe?: readonly UnsafeSetting[];
  readonly permissions?: P;
  /** Every plugin is strict. `true` confirms that to `upgrade check`, and `false` causes a warning. */
  readonly strict?: boolean;
  /**
   * Memory limit of the plugin's process, for all instances together. A process that exceeds it is restarted. Default
   * 128.
   */
  readonly memoryLimitMiB?: number;
  /** Suggested timeouts, such as "5s". */
  readonly timeouts?: Partial<Record<"power" | "setPower" | "check", string>>;
  /**
   * How long the machine may keep running after the device reads "off", such as "2s" for an outlet, because power
   * supplies bridge short gaps. The node counts as fenced only after that. Default: none, as for a BMC.
   * `pcmk_settle_time` overrides it.
   */
  readonly settleTime?: string;
  /**
   * How long the power stays off in a reboot, such as "5s" for an outlet. Recovery does not wait for it.
   * `pcmk_min_off_time` overrides it.
   */
  readonly minOffTime?: string;
  /**
   * Names the parameter with the addresses of BMCs, or of other devices that handle one session at a time. A node
   * serializes its calls per address, across all devices, and a fence aborts a monitor. A target `ADDRESS` or
   * `ADDRESS/ANYTHING` occupies only that address.
   */
  readonly bmcParameter?: string;
  /**
   * What the cluster may assume about the device. The cluster uses it only once the plugin is approved and in the
   * plugin lock, the cluster's list of plugins.
   */
  readonly traits?: FenceTraits;
  /** Reads the power, without side effects. Rejects or returns "unknown" when in doubt. */
  power(target: string, ctx: Context<Static<Schema>, P>): Promise<Power>;
  /**
   * Switches the power. May return before the switch takes effect: the host polls `power`. Rejects with AgentError
   * `unimplemented` if unsupported.
   */
  setPower(target: string, want: "on" | "off", ctx: Context<Static<Schema>, P>): Promise<void>;
  /** Lists all targets, if the device knows them. */
  list?(ctx: Context<Static<Schema>, P>): Promise<readonly FenceTarget[]>;
  /** Identifies the machine behind a target, so that a wrong mapping is detected before it fences the wrong node. */
  identity?(target: string, ctx: Context<Static<Schema>, P>): Promise<MachineIdentity>;
  /** Health check: rejects if the device does not respond. Without it, the device counts as healthy. */
  check?(ctx: Context<Static<Schema>, P>): Promise<void>;
}

/** Defines a fence device, without running anything. Make it the default export of a file of the same name. */
export function defineFenceDevice<Schema extends TObject, const P extends Permissions = Record<never, never>>(
  spec: FenceDeviceSpec<Schema, P>,
): Plugin<"fence-device", FenceDeviceSpec<Schema, P>> {
  return brand("fence-device", spec);
}
