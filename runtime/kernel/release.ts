// The feature level of this release.

/**
 * A view operates at the lowest feature level of its members. Nodes drop messages with unknown members, so new ones need a new level.
 *
 * 2: `fence-survived`, and disaster recovery with confirmed fences (`kernel/quorum/recovery.ts`).
 * 3: node list catch-up (`services/roster/`), compressed messages, and heartbeat probes (`kernel/membership/heartbeat-detector.ts`).
 * 4: JSON messages, brief states (`kernel/cib/formation.ts`), and batched appends (`kernel/cib/batcher.ts`).
 * 5: the node list and key changes are in the replicated log, and a fence records its cause.
 * 6: attribute requests go to the attribute's node (`services/attributes/`), a change may tolerate later ones (`kernel/cib/precondition.ts`), operations
 *    carry names and parameters of any size (`services/older-members.ts`), start records are reported (`services/start-records/`), a long list
 *    of pending operations is split (`services/controller/transition/operation-lists.ts`), the coordinator merges tickets (`services/tickets/`), and nodes
 *    store the secrets of the cluster (`node/secrets/`).
 */
export const FEATURE_LEVEL = 6;
