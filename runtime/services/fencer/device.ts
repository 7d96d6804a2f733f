// The configuration of a fence device.

export interface FenceDevice {
  readonly id: string;
  readonly type: string;
  /** The parameters passed to the plugin or agent. */
  readonly parameters: Readonly<Record<string, string>>;
  /** All parameters, including pcmk_*. */
  readonly settings: Readonly<Record<string, string>>;
  /** Per-node values, if the parameters have rules. The calling node's apply (`deviceOn`). */
  readonly byNode?: ReadonlyMap<string, Pick<FenceDevice, "parameters" | "settings">>;
  /** Higher first, unless there is a topology. */
  readonly priority: number;
  /** Node names, from location constraints. */
  readonly bannedFrom: readonly string[];
  /** A storage fencing device (storage-fencing.ts). */
  readonly cutsOff: boolean;
  /** How long it takes to cut the power. Absent unless that is longer than `USUAL_SWITCH_MS`. */
  readonly slowSwitchMs?: number;
}
