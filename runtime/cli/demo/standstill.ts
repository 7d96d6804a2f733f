// The demo's idle timeout: a wait fails only when the cluster stops making progress, because a busy machine is merely slow.

/** Idle time is counted in polls, so time in which this process gets no CPU does not count. */
const LOOK_INTERVAL_MS = 500;
const QUIET_LOOKS = 120;
/** Bounds a wait for a cluster that is active but never converges. */
const MAXIMUM_LOOKS = 2_400;

/** The end of a timeout message. */
export const STANDSTILL_TEXT = `and nothing has moved for ${(QUIET_LOOKS * LOOK_INTERVAL_MS) / 1000} s`;

/** A duration in milliseconds, or a counter that grows while there is progress. */
export type Patience = number | (() => number);

/** Calls `end` on timeout. Returns a function that cancels the timer. */
export function whenOver(patience: Patience, end: () => void): () => void {
  if (typeof patience === "number") {
    const timer = setTimeout(end, patience);
    return () => clearTimeout(timer);
  }
  let [looks, quiet, before] = [0, 0, patience()];
  const timer = setInterval(() => {
    const now = patience();
    looks += 1;
    quiet = now === before ? quiet + 1 : 0;
    before = now;
    if (quiet < QUIET_LOOKS && looks < MAXIMUM_LOOKS) return;
    clearInterval(timer);
    end();
  }, LOOK_INTERVAL_MS);
  return () => clearInterval(timer);
}
