// The kinds of cluster that the campaign builds.

/**
 * `levels`: a power switch first, and the watchdog if that fails. `disk`: watchdogs and a shared disk. `storage`: keys,
 * as with `fence_scsi`.
 */
export const FENCING_KINDS = ["power", "watchdog", "levels", "disk", "storage", "disabled"] as const;
export type Fencing = (typeof FENCING_KINDS)[number];

interface QuorumMode {
  /** Of each node. */
  readonly votes: readonly number[];
  /** The kinds that the manual allows with it. */
  readonly fencing: readonly Fencing[];
}

export const QUORUM_MODES = {
  majority: { votes: [1, 1, 1], fencing: FENCING_KINDS },
  weighted: { votes: [1, 3, 1], fencing: FENCING_KINDS },
  "two-node": { votes: [1, 1], fencing: ["power", "disk", "storage"] },
  arbiter: { votes: [1, 1], fencing: FENCING_KINDS },
  "tie-breaker": { votes: [1, 1, 1, 1], fencing: FENCING_KINDS },
  corosync: { votes: [1, 1, 1], fencing: FENCING_KINDS },
  "corosync-two-node": { votes: [1, 1], fencing: ["power", "disk", "storage"] },
  "corosync-device": { votes: [1, 1], fencing: ["power", "storage", "disabled"] },
} as const satisfies Record<string, QuorumMode>;
export type Quorum = keyof typeof QUORUM_MODES;

export const AGENTS = ["nginx", "process", "redis"] as const;
export type Agent = (typeof AGENTS)[number];

export interface Modes {
  readonly quorum: Quorum;
  readonly fencing: Fencing;
}

export interface Layout extends Modes {
  /** The agent that runs the service. */
  readonly agent: Agent;
  /** The id of the node that serves first. */
  readonly home: number;
}

export const ALL_MODES: readonly Modes[] = (Object.keys(QUORUM_MODES) as Quorum[]).flatMap((quorum) =>
  QUORUM_MODES[quorum].fencing.map((fencing) => ({ quorum, fencing })),
);

export function nodeCount({ quorum }: Modes): number {
  return QUORUM_MODES[quorum].votes.length;
}
