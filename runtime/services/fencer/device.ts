// The configuration of a fence device.

export interface FenceDevice {
  readonly id: string;
  readonly type: string;
  /** The parameters passed to the plugin or agent. */
  readonly parameters: Readonly<Record<string, string>>;
  /** All parameters, including pcmk_*. */
  readonly settings: Readonly<Record<string, string>>;
  /** The values for each node, if the parameters have rules. A call uses those of the calling node (`deviceOn`). */
  readonly byNode?: ReadonlyMap<string, Pick<FenceDevice, "parameters" | "settings">>;
  /** Devices with a higher priority are tried first, unless the target has a fencing topology. */
  readonly priority: number;
  /** The names of the nodes that a location constraint forbids to call the device. */
  readonly bannedFrom: readonly string[];
  /** True if the device cuts a node off from its storage instead of switching its power (storage-fencing.ts). */
  readonly cutsOff: boolean;
  /** How long it takes to cut the power. Absent unless that is longer than `USUAL_SWITCH_MS`. */
  readonly slowSwitchMs?: number;
}
