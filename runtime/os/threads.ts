// Starts worker threads.

import { Worker, type WorkerOptions } from "node:worker_threads";
import { maintainPriority } from "./scheduling-priority.ts";

const SOURCES = {
  pulse: "../node/network/worker.ts",
  planner: "../node/planner/worker.ts",
  observers: "../api/observers/worker.ts",
  "closed-check": "../plugin-host/package/closed-worker.ts",
  "web-query": "../web/query-threads/worker.ts",
  "demo-relay": "../cli/demo/relay-worker.ts",
} as const;

/**
 * Starts a worker at normal priority. Node 20 cannot start a worker from TypeScript source, so tsx is registered in it
 * first.
 */
export function startOrdinaryWorker(name: keyof typeof SOURCES, wanted: WorkerOptions): Worker {
  const options = { ...wanted, execArgv: [], name };
  if (!import.meta.url.endsWith(".ts")) return new Worker(new URL(`./${name}.mjs`, import.meta.url), options);
  const file = new URL(SOURCES[name], import.meta.url).href;
  const register = import.meta.resolve("tsx/esm/api");
  const code = `import(${JSON.stringify(register)}).then(({ register }) => { register(); return import(${JSON.stringify(file)}); });`;
  return new Worker(code, { ...options, eval: true });
}

/**
 * Starts a worker, and gives it the node's priority at once instead of at the next tick. At normal priority, loading
 * its modules takes seconds on a busy machine.
 */
export function startWorker(name: keyof typeof SOURCES, wanted: WorkerOptions): Worker {
  const worker = startOrdinaryWorker(name, wanted);
  maintainPriority();
  return worker;
}
