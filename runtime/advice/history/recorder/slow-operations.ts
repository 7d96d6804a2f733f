// Tells the other nodes that planned operations are still running, because the CIB shows one only when it has ended.

import type { Timers } from "../../../kernel/driver.ts";
import { SLOW_POLL_MS } from "../../../model/records/planned-work.ts";

const MAX_RESOURCES = 32;

/** Returns the function to call after each change of the cluster. No timer runs while the cluster is idle. */
export function watchSlowOperations(
  timers: Pick<Timers, "after">,
  running: () => readonly string[],
  publish: (value: string | null) => void,
): () => void {
  let isPolling = false;

  const poll = (before: ReadonlySet<string>, published: string): void => {
    const ids = new Set(running());
    const slow = [...ids].filter((id) => before.has(id));
    const value = slow.sort().slice(0, MAX_RESOURCES).join(" ");
    if (value !== published) publish(value || null);

    isPolling = ids.size > 0;
    if (isPolling) timers.after(SLOW_POLL_MS, () => poll(ids, value));
  };

  return () => {
    if (!isPolling) timers.after(SLOW_POLL_MS, () => poll(new Set(), ""));
    isPolling = true;
  };
}
