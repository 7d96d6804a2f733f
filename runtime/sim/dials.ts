// How fast and how good the parts of a simulated cluster are that all simulations have.

/** The network. All times in milliseconds. */
export interface NetworkDials {
  readonly links: number;
  readonly delayMs: number;
  readonly jitterMs: number;
  /** How often a datagram is much later than others, and by how much in the mean. */
  readonly lateRate: number;
  readonly lateMs: number;
  readonly lossRate: number;
  readonly duplicateRate: number;
}

/** The disks. */
export interface DiskDials {
  readonly syncMs: number;
  /** How often a sync takes much longer, and how long then in the mean. */
  readonly slowRate: number;
  readonly slowMs: number;
  /** The product's own store on simulated files, instead of records. */
  readonly realStore: boolean;
  /** Planted: syncs nothing, so that the last records are lost with the power. The checkers must see it. */
  readonly forgetful: boolean;
}

/** The processes of Systole. */
export interface LifeDials {
  readonly heartbeatIntervalMs: number;
  readonly detectionTimeoutMs: number;
  readonly mainSilenceMs: number;
  /** Largest piece of a message; small, so that messages of a few bytes come in pieces. */
  readonly fragmentBytes: number;
  /** Between the two threads of a node. */
  readonly threadDelayMs: number;
  /** Plans are made in a thread of their own, and take so long in the mean. Absent: they take no time. */
  readonly planAsideMs?: number;
  /** What the first nodes say that they can do. The others have the level of this release. */
  readonly featureLevels?: readonly number[];
}
