// The feature level of this release.

/**
 * A view operates at the lowest feature level of its members. Nodes drop messages with unknown members, so new ones need a new level.
 *
 * 2: `fence-survived`, and disaster recovery with confirmed fences (`kernel/quorum/recovery.ts`).
 * 3: node list catch-up (`services/roster/`), compressed messages, and heartbeat probes (`kernel/membership/heartbeat-detector.ts`).
 * 4: JSON messages, brief states (`kernel/cib/formation.ts`), and batched appends (`kernel/cib/batcher.ts`).
 * 5: the node list and key changes are in the replicated log, and a fence records its cause.
 * 6: the release 0.2.0.
 */
export const FEATURE_LEVEL = 6;
