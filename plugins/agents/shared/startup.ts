// Waits for a starting service, with the same checks that its monitor makes.

import { AgentError, type BaseContext, backoff, type ResourceReport, type ResourceState } from "systole/sdk";
import { checkTimeMs } from "./http.ts";

export type Observation = ResourceState | ResourceReport;

/** The timeout of one check. A starting service may never answer an early request. */
const CHECK_TIMEOUT_MS = 20_000;
/** The last problem is reported this long before the deadline. */
const REPORTING_MS = 2_000;
const POLLING = backoff(20, 1_000);

/**
 * Polls until the service runs. Rejects at once for a final failure, and otherwise with the last one, shortly before
 * the deadline.
 */
export async function untilRunning(
  { remainingMs, sleep }: BaseContext<unknown>,
  observe: (timeoutMs: number) => Promise<Observation>,
): Promise<void> {
  for (let waitedMs = 0; ; waitedMs += POLLING(waitedMs)) {
    const seen = await observe(Math.min(CHECK_TIMEOUT_MS, checkTimeMs(remainingMs())));
    if (seen === "stopped") throw new AgentError("generic", "It exited right after its start.");
    if (typeof seen === "string") return;

    if ("state" in seen) {
      if (seen.unavailable === undefined) return;
      throw new AgentError("generic", seen.unavailable);
    }
    if (seen.final) throw new AgentError("generic", seen.failed);
    if (remainingMs() <= REPORTING_MS + POLLING(waitedMs))
      throw new AgentError("generic", `It did not become ready in time: ${seen.failed}`);

    await sleep(POLLING(waitedMs));
  }
}
