// Measures, from the network thread, how long a silent main thread has waited for a CPU core. That time does not count
// as a hang of the main thread. See docs/internals/time-slices.md.
//
// Sources: proc_pid_stat(5), and "Scheduler Statistics" in the kernel's documentation.

import type { Timers } from "../../kernel/driver.ts";
import { procText } from "../../os/processes/proc.ts";

/**
 * The delays of the first and of each further sample, as shares of `mainSilenceMs`. The first is longer than the
 * keepalive's interval and a heartbeat interval together, so a healthy node takes no samples.
 */
const FIRST_SAMPLE_SHARE = 1 / 4;
const NEXT_SAMPLE_SHARE = 1 / 30;

export interface ThreadTimes {
  readonly cpuMs: number;
  /** The time spent on a run queue. The kernel adds a wait only at its end. */
  readonly queuedMs: number;
  readonly isRunnable: boolean;
}

/** Undefined if the kernel keeps no scheduler statistics. */
export function mainThreadTimes(): ThreadTimes | undefined {
  const task = `self/task/${process.pid}`;
  const [cpuNs, queuedNs = 0] = procText(`${task}/schedstat`)?.split(" ").map(Number) ?? [];
  const isRunnable = /\) R [^)]*$/.test(procText(`${task}/stat`) ?? "");
  return cpuNs ? { cpuMs: cpuNs / 1e6, queuedMs: queuedNs / 1e6, isRunnable } : undefined;
}

interface StarvationDeps {
  readonly mainSilenceMs: number;
  readonly timers: Pick<Timers, "after" | "nowMs">;
  readonly readTimes: () => ThreadTimes | undefined;
  readonly onStarved: (waitedMs: number) => void;
}

/** Call for each keepalive, with its age. Reports waits until the returned function is called. */
export function watchStarvation(
  { mainSilenceMs, timers, readTimes, onStarved }: StarvationDeps,
  agoMs = 0,
): () => void {
  const sample = (before?: ThreadTimes & { readonly atMs: number }): void => {
    const times = readTimes();
    if (times === undefined) return;
    const atMs = timers.nowMs();
    cancel = timers.after(mainSilenceMs * NEXT_SAMPLE_SHARE, () => sample({ ...times, atMs }));
    if (before === undefined) return;

    // CPU time advances in ticks, so this can be negative. The errors cancel in the sum.
    const offCpuMs = atMs - before.atMs - (times.cpuMs - before.cpuMs);
    onStarved(before.isRunnable && times.isRunnable ? offCpuMs : Math.min(offCpuMs, times.queuedMs - before.queuedMs));
  };

  let cancel = timers.after(mainSilenceMs * FIRST_SAMPLE_SHARE - agoMs, () => sample());
  return () => cancel();
}
