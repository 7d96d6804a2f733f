// Runs seeds on a pool of processes. Each takes one seed at a time, so that a long one delays no others. They run a
// bundle: the TypeScript loader preserves function names, which costs a call per closure, and a simulation creates
// many.

import { fork } from "node:child_process";
import { importPatched, withBundle } from "./bugs/build.ts";
import type { RunResult } from "./run.ts";
import type { Task } from "./worker.ts";

const WORKER = "test/sim/worker.ts";
/** Most objects are short-lived, so a larger young generation means less copying. */
const YOUNG_MIB = 128;
/** There is one process per core, so parallel garbage collection would only slow the others down. */
const ENGINE_OPTIONS = [
  `--min-semi-space-size=${YOUNG_MIB}`,
  `--max-semi-space-size=${YOUNG_MIB}`,
  "--single-threaded-gc",
];

/** A worker's response. */
export interface WorkerResponse {
  readonly result: RunResult;
  readonly tookMs: number;
}

/** Runs the tasks, and calls `done` with each result as it arrives. */
export async function runTasks(
  tasks: Iterator<Task>,
  { workers, isPatched }: { readonly workers: number; readonly isPatched: boolean },
  done: (answer: WorkerResponse) => void,
): Promise<void> {
  await withBundle(WORKER, { isPatched, hasSourceMap: true }, (bundle) =>
    Promise.all(Array.from({ length: workers }, () => runWorker(bundle, tasks, done))),
  );
}

let patchedWorker: Promise<typeof import("./worker.ts")> | undefined;

/** Runs one task in this process, on the build that contains the bugs. */
export async function runPatchedTask(task: Task, print?: (line: string) => void): Promise<WorkerResponse> {
  patchedWorker ??= importPatched(WORKER);
  return (await patchedWorker).runTask(task, print);
}

/** One process, until there are no more tasks. */
export function runWorker<Response extends object>(
  bundle: string,
  tasks: Iterator<object>,
  done: (response: Response) => void,
  engineOptions: readonly string[] = [],
): Promise<void> {
  return new Promise((resolve, reject) => {
    const child = fork(bundle, [], { execArgv: ["--enable-source-maps", ...ENGINE_OPTIONS, ...engineOptions] });
    let current: object | undefined;
    const next = () => {
      const task = tasks.next();
      if (task.done) child.disconnect();
      else {
        current = task.value;
        child.send(task.value);
      }
    };
    child.on("message", (response: Response) => {
      done(response);
      next();
    });
    child.on("error", reject);
    child.on("exit", (code) => {
      if (code === 0) resolve();
      else reject(new Error(`the process that ran ${JSON.stringify(current)} ended with status ${code}`));
    });
    next();
  });
}
