// Timing and reliability parameters of a simulated cluster.

export interface NetworkOptions {
  readonly links: number;
  readonly delayMs: number;
  readonly jitterMs: number;
  /** Probability and mean size of a latency spike. */
  readonly lateRate: number;
  readonly lateMs: number;
  readonly lossRate: number;
  readonly duplicateRate: number;
}

export interface DiskOptions {
  readonly syncMs: number;
  /** Probability and mean duration of a slow sync. */
  readonly slowRate: number;
  readonly slowMs: number;
  /** Runs the real store on simulated files. */
  readonly realStore: boolean;
  /** Injected bug: never syncs, so a power loss drops the last records. The checkers must notice. */
  readonly forgetful: boolean;
}

export interface ProcessOptions {
  readonly heartbeatIntervalMs: number;
  readonly detectionTimeoutMs: number;
  readonly mainSilenceMs: number;
  /** Small, so that even short messages are fragmented. */
  readonly fragmentBytes: number;
  /** Latency between the two threads of a node. */
  readonly threadDelayMs: number;
  /** Mean duration of a background plan. Absent: plans are synchronous and take no time. */
  readonly planAsideMs?: number;
}
