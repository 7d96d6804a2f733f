// Deadline timer on top of `ctx.sleep`. An earlier deadline starts a new sleep, and the old one is then ignored.

/** The returned function sets the alarm to no later than `dueMs`. */
export function createAlarm(
  sleep: (ms: number) => Promise<void>,
  nowMs: () => number,
  wake: () => void,
): (dueMs: number) => void {
  let setToMs = Number.POSITIVE_INFINITY;
  return (dueMs) => {
    if (dueMs >= setToMs) return;
    setToMs = dueMs;
    const ring = (): void => {
      if (setToMs !== dueMs) return;
      setToMs = Number.POSITIVE_INFINITY;
      wake();
    };
    // It rejects when the node stops.
    sleep(Math.max(1, dueMs - nowMs())).then(ring, () => undefined);
  };
}
