// Deliberate bugs that prove the simulator's checkers effective (mutation testing).
//
// Each is guarded by `isBugInjected` where a programmer would make that mistake. Only the simulator can enable one: no
// file, datagram, environment variable or option does, and a test enforces that.

/** `test/sim/injected-bugs.ts` describes each, and names the checker that finds it. */
export type InjectedBug =
  | "ack-before-persist"
  | "ack-by-coordinator-alone"
  | "action-without-quorum"
  | "adopt-not-persisted"
  | "aborted-call-not-awaited"
  | "any-node-resumes"
  | "arbiter-conflict-ignored"
  | "arbiter-timeout-taken-as-granted"
  | "attribute-ack-before-commit"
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
  | "old-epoch-obeyed"
  | "open-requests-forgotten"
  | "orphan-not-awaited"
  | "promise-not-persisted"
  | "quorum-of-the-living"
  | "quorum-off-by-one"
  | "records-not-reported"
  | "refused-probe-means-stopped"
  | "register-base-ignored"
  | "register-lineage-ignored"
  | "recovery-before-fence"
  | "repeated-call-runs-again"
  | "snapshot-not-synced"
  | "stale-coordinator-goes-on"
  | "stale-view-accepted"
  | "status-not-rebuilt"
  | "stop-needs-secret"
  | "stop-uses-configuration"
  | "survivor-does-not-wait"
  | "survivor-unnoticed"
  | "tickets-not-merged"
  | "tie-broken-by-each"
  | "unseen-node-taken-as-down"
  | "wait-for-all-ignored"
  | "waiting-writes-kept"
  | "watchdog-always-fed"
  | "watchdog-ignores-backend-quorum"
  | "watchdog-not-awaited";

export interface BugInjection {
  /** Set only by the simulator. */
  readonly injectedBug?: InjectedBug | undefined;
}

export function isBugInjected(config: BugInjection, bug: InjectedBug): boolean {
  return config.injectedBug === bug;
}
