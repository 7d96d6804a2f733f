// Mistakes that can be planted in the product on purpose, so that it can be seen that the simulator finds such mistakes.
//
// Each name stands at the one place where a programmer would make that mistake, behind `isBugInjected`. Which one is planted, if any, is a
// value of the machines' configuration that only the simulator gives: no file, no datagram, no environment and no option of the program
// leads to it, and a test looks after that. Where it is absent, each place costs the comparison of two references.

/** The mistakes; `test/sim/planted.ts` says of each what it is and who finds it. */
export type PlantedFault =
  | "ack-before-persist"
  | "ack-by-coordinator-alone"
  | "action-without-quorum"
  | "adopt-not-persisted"
  | "aborted-call-not-awaited"
  | "arbiter-conflict-ignored"
  | "arbiter-timeout-taken-as-granted"
  | "checksum-unchecked"
  | "client-table-lost"
  | "coordinators-log-wins"
  | "damaged-log-believed"
  | "damaged-store-votes"
  | "device-starts-cluster"
  | "duplicate-piece-taken"
  | "failed-action-confirmed"
  | "fence-done-on-request"
  | "fsync-skipped"
  | "kept-services-not-probed"
  | "late-answer-believed"
  | "leave-with-resources"
  | "mark-not-synced"
  | "missing-incarnation-check"
  | "node-list-forgotten"
  | "old-data-unchecked"
  | "open-requests-forgotten"
  | "promise-not-persisted"
  | "quorum-of-the-living"
  | "quorum-off-by-one"
  | "register-base-ignored"
  | "register-lineage-ignored"
  | "recovery-before-fence"
  | "snapshot-not-synced"
  | "stale-coordinator-goes-on"
  | "stale-view-accepted"
  | "status-not-rebuilt"
  | "survivor-does-not-wait"
  | "survivor-unnoticed"
  | "tie-broken-by-each"
  | "unseen-node-taken-as-down"
  | "wait-for-all-ignored"
  | "waiting-writes-kept"
  | "watchdog-always-fed"
  | "watchdog-ignores-backend-quorum"
  | "watchdog-not-awaited";

/** A part of a machine's configuration. */
export interface Plantable {
  /** Only the simulator sets it. */
  readonly planted?: PlantedFault | undefined;
}

/** Whether this mistake is to be made here. */
export function isBugInjected(config: Plantable, fault: PlantedFault): boolean {
  return config.planted === fault;
}
