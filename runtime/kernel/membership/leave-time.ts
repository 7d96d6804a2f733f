// How long a node may take to leave. The main thread needs this figure, but not the code of the membership.

interface Timing {
  readonly heartbeatIntervalMs: number;
  readonly detectionTimeoutMs: number;
}

/** From `leave` to `gone`: the timeouts of draining the channel, and of the peers' acknowledgements. */
export function longestLeaveMs({ heartbeatIntervalMs, detectionTimeoutMs }: Timing): number {
  return 3 * heartbeatIntervalMs + detectionTimeoutMs;
}
