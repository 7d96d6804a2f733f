// How long a node may take to leave. This is a separate file, so that the main thread need not load the membership.

interface Timing {
  readonly heartbeatIntervalMs: number;
  readonly detectionTimeoutMs: number;
}

/**
 * The longest time from `leave` to `gone`: the timeout for draining the channel, plus that for the peers' responses.
 */
export function longestLeaveMs({ heartbeatIntervalMs, detectionTimeoutMs }: Timing): number {
  return 3 * heartbeatIntervalMs + detectionTimeoutMs;
}
