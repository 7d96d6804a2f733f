// The scheduler's enumerations and bit flags.

/** Ordered from least to most active. */
export const Role = { Unknown: 0, Stopped: 1, Started: 2, Unpromoted: 3, Promoted: 4 } as const;
export type Role = (typeof Role)[keyof typeof Role];

/** Ordered so that a variant can contain those before it. */
export const Variant = { Primitive: 0, Group: 1, Clone: 2, Bundle: 3 } as const;
export type Variant = (typeof Variant)[keyof typeof Variant];

/** resource-discovery. Ordered: the greatest value among the constraints wins. */
export const ProbeMode = { Always: 0, Never: 1, Exclusive: 2 } as const;
export type ProbeMode = (typeof ProbeMode)[keyof typeof ProbeMode];

/** Ordered by severity: the most severe of several failures wins. */
export const OnFail = {
  Ignore: 0,
  Demote: 1,
  Restart: 2,
  ResetRemote: 3,
  RestartContainer: 4,
  Ban: 5,
  Block: 6,
  Stop: 7,
  Standby: 8,
  Fence: 9,
} as const;
export type OnFail = (typeof OnFail)[keyof typeof OnFail];

/** The prerequisite of a start or promotion. */
export const Needs = { Nothing: 0, Quorum: 1, Fencing: 2 } as const;
export type Needs = (typeof Needs)[keyof typeof Needs];

export type MultipleActive = "stop_start" | "stop_only" | "block" | "stop_unexpected";

export const Flag = {
  Optional: 1 << 0,
  Runnable: 1 << 1,
  /** Executes nothing; only orders other actions. */
  Pseudo: 1 << 2,
  /** May be replaced by a live migration. */
  Migratable: 1 << 3,
  AlwaysInGraph: 1 << 4,
  Reschedule: 1 << 5,
  MigrationAbort: 1 << 6,
  InGraph: 1 << 7,
  InputsMerged: 1 << 8,
  /** Executed by the coordinator, regardless of the node's state. */
  OnCoordinator: 1 << 9,
  Visited: 1 << 10,
  AttributesEvaluated: 1 << 11,
  /** Has the highest priority in the graph. */
  Urgent: 1 << 12,
} as const;

export const Order = {
  None: 0,
  /** Plain ordering, if both actions happen. */
  Ordered: 1 << 0,
  IfFirstUnmigratable: 1 << 1,
  ThenImpliesFirst: 1 << 2,
  FirstImpliesThen: 1 << 3,
  PromotedThenImpliesFirst: 1 << 4,
  UnmigratableThenBlocks: 1 << 5,
  UnrunnableFirstBlocks: 1 << 6,
  FirstElseThen: 1 << 7,
  FirstImpliesSameNodeThen: 1 << 8,
  NestedRemoteProbe: 1 << 9,
  /** The stop within a restart. */
  IntermediateStop: 1 << 10,
  Serialize: 1 << 11,
  IfOnSameNode: 1 << 12,
  ThenImpliesFirstGraphed: 1 << 13,
  FirstImpliesThenGraphed: 1 << 14,
  Asymmetric: 1 << 15,
  IfOnSameNodeOrTarget: 1 << 16,
  MinRunnable: 1 << 17,
  IfRequiredOnSameNode: 1 << 18,
  GuestAllowed: 1 << 19,
  ThenCancelsFirst: 1 << 20,
} as const;
