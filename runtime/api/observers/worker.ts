// The observers' thread: runs the jobs of a large cluster side by side.

import { serveWithCib } from "../../node/planner/thread.ts";
import { nameThread } from "../../os/scheduling-priority.ts";
import { type Job, runJob } from "./jobs.ts";

/** Without `job`, it aborts the job with that id. */
export interface JobRequest {
  readonly id: number;
  readonly job?: Job;
}

const running = new Map<number, AbortController>();

nameThread("observers");
serveWithCib(({ id, job }: JobRequest, cib) => {
  if (job === undefined) return running.get(id)?.abort();

  const controller = new AbortController();
  running.set(id, controller);
  return runJob(job, cib, { signal: controller.signal, cpuShare: 1 }).finally(() => running.delete(id));
});
