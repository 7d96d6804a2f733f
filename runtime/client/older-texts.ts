// Reads facts from the sentences of nodes up to feature level 5, which do not send them as data. Those sentences are
// released, so they no longer change.

/** For a quorum state without `advisesRecovery`. */
export function advisesRecoveryByText(reason: string): boolean {
  return reason.includes("systole cib recover --accept-loss");
}

/** For the answer to a cleanup without `skipped`. */
export function skippedByText(text: string): readonly string[] {
  return /Not probed again.*/.exec(text) ?? [];
}

/** For a status report without `quorum`. `text`: that of the problem `two-nodes`. */
export function hasTieBreakerByText(text: string): boolean {
  return text.startsWith("With the tie breaker");
}

/** For the error `request-invalid`: true if the node's schema rejected the parameters, and not the method's handler. */
export function failsSchemaByText(message: string, method: string): boolean {
  return message.startsWith(`The request "${method}" is not valid`);
}
