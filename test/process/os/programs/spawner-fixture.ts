// Gives this process a spawner that takes every start of a resource.

import { processFacts, procText } from "../../../../runtime/os/processes/proc.ts";
import { runCommand } from "../../../../runtime/os/programs/run.ts";
import { SpawnerProcess } from "../../../../runtime/os/programs/spawner/spawner-process.ts";
import { resourceStarts } from "../../../../runtime/os/programs/spawner/start-queue.ts";
import { eventually } from "../../../eventually.ts";

export const PATIENCE = { timeoutMs: 30_000 };

/** The pid of the process that starts the program of a monitor now. */
export async function startedBy(): Promise<number> {
  const context = {
    signal: new AbortController().signal,
    childEnvironment: {},
    forResource: "probe",
    isRepeatable: true,
  };
  return Number((await runCommand("sh", ["-c", "echo $PPID"], {}, context)).stdout);
}

/** An earlier spawner must have ended. */
export async function freshSpawner(limits: { idleMs?: number; stuckMs?: number } = {}) {
  const problems: string[] = [];
  let hasEnded = false;
  resourceStarts.useSpawner({
    threshold: 0,
    onProblem: (text) => problems.push(text),
    open: (onEnd) => {
      const ended = (problem: string | undefined): void => {
        hasEnded = true;
        onEnd(problem);
      };
      hasEnded = false;
      return new SpawnerProcess(ended, { idleMs: 100_000, stuckMs: 100_000, ...limits });
    },
  });
  const other = async () => [await startedBy()].find((parent) => parent !== process.pid);
  const pid = await eventually(other, "the spawner is ready");
  const end = () => eventually(() => hasEnded, "the spawner has ended", PATIENCE);
  return {
    pid,
    problems,
    end,
    async stop() {
      process.kill(pid, "SIGSTOP");
      await eventually(() => /\) T /.test(procText(`${pid}/stat`) ?? ""), "the spawner is stopped", PATIENCE);
    },
    resume: () => process.kill(pid, "SIGCONT"),
    async kill() {
      if (!hasEnded && processFacts(pid)?.parent === process.pid) process.kill(pid, "SIGKILL");
      await end();
    },
  };
}
