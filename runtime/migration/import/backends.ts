/** The transports that an import can choose; see docs/topics/backends.md. */
export const BACKENDS = ["udp", "corosync", "heartbeat"] as const;
export type Backend = (typeof BACKENDS)[number];
