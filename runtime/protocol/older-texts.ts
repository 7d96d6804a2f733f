// Reads the facts that earlier releases send or store only as sentences. Those sentences are released, so they no longer
// change, also where this release still writes them.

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

/** The entry of `fencingProblems` which says that the device has reported a running node as off. */
export function distrustByText(fencingProblems: readonly string[], device: string): string | undefined {
  return fencingProblems.find((text) => text.startsWith(`${device} reported `) && text.includes(" as off, but "));
}

/** Whether one of `alertProblems` is due to this problem of a plugin. */
export function isQuotedByText(alertProblems: readonly string[], problem = ""): boolean {
  return problem !== "" && alertProblems.some((text) => text.includes(problem));
}

/** For the report of an instance. Unlike the history, that survives a cleanup. */
export function hasFailedReloadByText({ degraded = "" }: { readonly degraded?: string }): boolean {
  return degraded.startsWith("Reload failed, and the service keeps running");
}

/** Why an instance with this `degraded` would not survive a restart, if so. */
export function unstartableByText(degraded: string): string | undefined {
  return degraded.split("It cannot be started here again:")[1]?.trim();
}
