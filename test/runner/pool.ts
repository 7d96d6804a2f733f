// Decides how many jobs run at once. Some compute and others mostly wait, so any fixed number would either leave cores
// idle or overload them until healthy nodes miss their timeouts.

import { availableParallelism, cpus } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";

const MIN_JOBS = availableParallelism();
const MAX_JOBS = 3 * availableParallelism();

/** Long enough for the job that was started last to show its load. */
const SAMPLE_MS = 500;
/** One more job starts if this much of a core was idle during a sample. */
const SPARE_CORES = 0.5;

const idleMs = (): number => cpus().reduce((sum, { times }) => sum + times.idle, 0);

async function idleCores(): Promise<number> {
  const beforeMs = idleMs();
  await sleep(SAMPLE_MS, undefined, { ref: false });
  return (idleMs() - beforeMs) / SAMPLE_MS;
}

/** Starts the jobs in their order, and resolves when all have ended. */
export async function runPool<Job>(jobs: readonly Job[], run: (job: Job) => Promise<void>): Promise<void> {
  const running = new Set<Promise<void>>();

  for (const job of jobs) {
    while (running.size >= MIN_JOBS) {
      const spare = await Promise.race([...running, idleCores()]);
      if (spare !== undefined && spare >= SPARE_CORES && running.size < MAX_JOBS) break;
    }

    const task: Promise<void> = run(job).finally(() => running.delete(task));
    running.add(task);
  }
  await Promise.all(running);
}
