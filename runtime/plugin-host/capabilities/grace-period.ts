// Decides when a stopping daemon is killed. A grace period that the plugin has set is exact. The default one is renewed
// while the daemon saves data.
//
// Both end before the call's deadline: a stop that times out gets the node fenced, which would end the save as well,
// and every other service with it.

import type { Log } from "../../../sdk/mod.ts";
import { GRACE_SHARE } from "../../../sdk/processes/control.ts";
import { detectSaving } from "../../os/processes/saving.ts";

/** The default that sdk/context.ts documents. */
const DEFAULT_GRACE_MS = 5_000;

/** The call that stops a daemon. */
export interface StopCall {
  /** The deadline, in `performance.now()` time. */
  readonly endsMs: number;
  readonly log: Log;
}

/** Whether the daemon, which has these processes left, must be killed now. */
export type GracePeriod = (pids: readonly number[]) => Promise<boolean>;

/**
 * Begins the grace period. Call it before the signal: the files that `pids` have open now are no sign of a save. A call
 * without a deadline gets no renewals, which nothing would end.
 */
export async function beginGracePeriod(
  graceMs: number | undefined,
  pids: readonly number[],
  call: StopCall | undefined,
): Promise<GracePeriod> {
  const beganMs = performance.now();
  const limitMs = beganMs + ((call?.endsMs ?? Number.POSITIVE_INFINITY) - beganMs) * GRACE_SHARE;
  let dueMs = Math.min(beganMs + (graceMs ?? DEFAULT_GRACE_MS), limitMs);
  if (graceMs !== undefined || call === undefined) return async () => performance.now() >= dueMs;

  const isSaving = await detectSaving(pids);
  let isRenewed = false;
  return async (remaining) => {
    if (performance.now() < dueMs) return false;
    if (performance.now() >= limitMs) {
      if (isRenewed || (await isSaving(remaining)))
        call.log.error(
          "The service is killed while it saves data, because the stop is about to time out. Raise the timeout of its stop operation.",
        );
      return true;
    }
    if (!(await isSaving(remaining))) return true;

    if (!isRenewed) call.log.info("The service is saving data, so the stop waits for it.");
    isRenewed = true;
    dueMs = Math.min(performance.now() + DEFAULT_GRACE_MS, limitMs);
    return false;
  };
}
