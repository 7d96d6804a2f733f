// Reads facts from the sentences of nodes up to feature level 5, which do not send them as data. Those sentences are released, so they no longer change.

/** For a quorum state without `advisesRecovery`. */
export function advisesRecoveryByText(reason: string): boolean {
  return reason.includes("systole cib recover --accept-loss");
}

/** For the answer to a cleanup without `skipped`. */
export function skippedByText(text: string): readonly string[] {
  return /Not probed again.*/.exec(text) ?? [];
}
