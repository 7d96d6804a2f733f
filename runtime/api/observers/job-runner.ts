// Chooses the thread for the jobs of observers (jobs.ts), by the same size limit as for the scheduler. A large cluster
// has one worker thread for them, at ordinary priority. A small cluster has none: it would cost more than the jobs.

import type { Element } from "../../kernel/cib/element.ts";
import { isLarge } from "../../model/capacity.ts";
import { BUILD } from "../../node/planner/plans.ts";
import { CibThread } from "../../node/planner/thread.ts";
import { whenAborted } from "../../os/deadline.ts";
import { withOrdinaryThreads } from "../../os/scheduling-priority.ts";
import { startOrdinaryWorker } from "../../os/threads.ts";
import type { Job, JobName, JobResult } from "./jobs.ts";
import type { JobRequest } from "./worker.ts";

/**
 * The share of the main thread that jobs may take. That thread has priority over the services, so it leaves them the
 * rest.
 */
const MAIN_THREAD_SHARE = 0.25;
/** Far above the longest job, because a busy machine may starve the thread. */
const JOB_TIMEOUT_MS = 300_000;
/** An idle thread exits to free its memory. This is above the usual interval of a scrape. */
const IDLE_MS = 90_000;

export class JobRunner {
  readonly #start;
  #thread: CibThread<JobRequest, unknown> | undefined;
  #idleTimer: NodeJS.Timeout | undefined;
  #lastId = 0;

  constructor(start = () => withOrdinaryThreads(() => startOrdinaryWorker("observers", { workerData: BUILD }))) {
    this.#start = start;
  }

  /** Rejects if the job throws or is aborted, or if the thread dies. The next job then starts a new thread. */
  run<Name extends JobName>(job: Job<Name>, cib: Element, signal: AbortSignal): Promise<JobResult<Name>>;
  async run(job: Job, cib: Element, signal: AbortSignal): Promise<unknown> {
    signal.throwIfAborted();
    if (isLarge(cib)) return await this.#runInThread(job, cib, signal);

    // Most nodes never run a job, and need not load them.
    const { runJob } = await import("./jobs.ts");
    return await runJob(job, cib, { signal, cpuShare: MAIN_THREAD_SHARE });
  }

  async stopThread(): Promise<void> {
    const thread = this.#thread;
    this.#thread = undefined;
    await thread?.channel.end();
  }

  async #runInThread(job: Job, cib: Element, signal: AbortSignal): Promise<unknown> {
    if (this.#thread === undefined || this.#thread.channel.hasEnded)
      this.#thread = new CibThread(this.#start(), JOB_TIMEOUT_MS);
    const thread = this.#thread;
    const id = ++this.#lastId;
    clearTimeout(this.#idleTimer);

    const detach = whenAborted(signal, () => thread.request({ id }).catch(() => undefined));
    try {
      return await thread.request({ id, job }, cib);
    } finally {
      detach();
      clearTimeout(this.#idleTimer);
      this.#idleTimer = setTimeout(() => this.#thread?.channel.isIdle && this.stopThread(), IDLE_MS).unref();
    }
  }
}
