// What is known of a fence device by its configuration.

/** A fence device as configured. */
export interface FenceDevice {
  readonly id: string;
  readonly type: string;
  /** What the device's own code gets. */
  readonly parameters: Readonly<Record<string, string>>;
  /** All parameters, those that begin with pcmk_ among them. */
  readonly settings: Readonly<Record<string, string>>;
  /** Where its parameters have rules: what each node reads, by name. The node that calls the device decides (`deviceOn`). */
  readonly byNode?: ReadonlyMap<string, Pick<FenceDevice, "parameters" | "settings">>;
  /** Higher first, where no topology says otherwise. */
  readonly priority: number;
  /** Names of nodes that a location constraint keeps it from. */
  readonly bannedFrom: readonly string[];
  /** It switches no power: it cuts a node off from its storage, and the machine runs on (see cutting.ts). */
  readonly cutsOff: boolean;
}
