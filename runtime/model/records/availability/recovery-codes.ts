// The codes of the events of kind `recovery`, which the coordinator records from a fault until it is idle again.

export type RecoveryCode =
  /** No instance is left. With no resources: the lost node ran nothing that is missed. */
  | "resources-down"
  /** No promoted instance is left. */
  | "promoted-down"
  /** They run although they were not started: they may never have been down. */
  | "resources-found"
  /** Started or promoted after an outage that began under an earlier coordinator. */
  | "resources-restored"
  /** They were down, and are now disabled or deleted. */
  | "resources-disabled"
  | "recovery-ended";
