// Extracts the facts that earlier releases send or store only as sentences. Those sentences are released, so they must
// not change, even where this release still writes them. A client can meet a node of any release, as in the `stop` that
// follows an installation, so a function here stays after its release has ceased to be supported as a member.
//
// The layers below cannot import this file: test/tidy/display-texts.ts lists the released texts that they read.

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

/** Whether an instance's report says that its reload has failed. Unlike the history, the report survives a cleanup. */
export function hasFailedReloadByText({ degraded = "" }: { readonly degraded?: string }): boolean {
  return degraded.startsWith("Reload failed, and the service keeps running");
}

/** Why an instance with this `degraded` would not survive a restart, if so. */
export function unstartableByText(degraded: string): string | undefined {
  return degraded.split("It cannot be started here again:")[1]?.trim();
}

/** The stored history has a change's `--reason` only in its text: `REASON (SUMMARY.)`, or else the summary alone. */
export function operatorReason(why: string): string | undefined {
  return /^(.+) \((?:[^()]|\([^()]*\))*\.\)$/s.exec(why)?.[1];
}
