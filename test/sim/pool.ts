// Runs seeds on a pool of processes. Each takes one seed at a time, so that a long one delays no others. They run a
// bundle: the TypeScript loader preserves function names, which costs a call per closure, and a simulation creates
// many.

import { fork } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { build } from "esbuild";
import type { RunResult } from "./run.ts";
import type { Task } from "./worker.ts";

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
  workers: number,
  done: (answer: WorkerResponse) => void,
): Promise<void> {
  const directory = mkdtempSync(join(tmpdir(), "systole-sim-"));
  const bundle = join(directory, "worker.mjs");
  try {
    await build({
      entryPoints: [fileURLToPath(new URL("worker.ts", import.meta.url))],
      outfile: bundle,
      bundle: true,
      platform: "node",
      format: "esm",
      target: "node20",
      sourcemap: "inline",
      logLevel: "error",
    });
    await Promise.all(Array.from({ length: workers }, () => runWorker(bundle, tasks, done)));
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

/** One process, until there are no more tasks. */
function runWorker(bundle: string, tasks: Iterator<Task>, done: (answer: WorkerResponse) => void): Promise<void> {
  return new Promise((resolve, reject) => {
    const child = fork(bundle, [], { execArgv: ["--enable-source-maps", ...ENGINE_OPTIONS] });
    let seed = 0;
    const next = () => {
      const task = tasks.next();
      if (task.done) child.disconnect();
      else {
        seed = task.value.seed;
        child.send(task.value);
      }
    };
    child.on("message", (answer: WorkerResponse) => {
      done(answer);
      next();
    });
    child.on("error", reject);
    child.on("exit", (code) => {
      if (code === 0) resolve();
      else reject(new Error(`the process that ran seed ${seed} ended with status ${code}`));
    });
    next();
  });
}
