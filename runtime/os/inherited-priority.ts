// Demotes processes that have inherited real-time priority. Programs that plugins run get that priority and pass it to their children, but a service that they
// leave behind must not keep it.
// Only programs have this priority, so a process that has it and is not in the session of a running program is a leftover. This also catches processes that
// left the session early, and programs that run too long.

import { realTimePriority } from "./native.ts";
import { allPids, processFacts, threadsOf } from "./processes/proc.ts";

/** A program that takes longer continues at normal priority. */
const MAX_PRIORITY_MS = 10_000;

const SCAN_INTERVAL_MS = 250;

export class LeftoverDemoter {
  readonly #priority: { readonly program: number; readonly node: number };
  readonly #makeOrdinary: (pid: number) => void;
  /** By pid, each a session leader: whether the running program still has its priority. */
  readonly #running = new Map<number, boolean>();
  #timer: NodeJS.Timeout | undefined;

  constructor(priority: { readonly program: number; readonly node: number }, makeOrdinary: (pid: number) => void) {
    this.#priority = priority;
    this.#makeOrdinary = makeOrdinary;
  }

  /** Tracks a program that has just started as a session leader. */
  track(pid: number, exited: Promise<unknown>): void {
    this.#running.set(pid, true);
    const end = setTimeout(() => this.#running.set(pid, false), MAX_PRIORITY_MS).unref();
    void exited.then(() => {
      clearTimeout(end);
      this.#running.delete(pid);
    });
    this.#timer ??= setInterval(() => this.#scan(), SCAN_INTERVAL_MS).unref();
  }

  #scan(): void {
    // Decided before the scan: a program that exited since the last one may have left something behind.
    const last = ![...this.#running.values()].includes(true);
    for (const pid of allPids())
      if (realTimePriority(pid) === this.#priority.program && !this.#belongs(pid)) this.#makeOrdinary(pid);
    if (!last) return;
    clearInterval(this.#timer);
    this.#timer = undefined;
  }

  /** Whether it belongs to a running program: of this node, of another on this machine, or one that the spawner has not reported yet. */
  #belongs(pid: number): boolean {
    const session = processFacts(pid)?.session ?? 0;
    return (
      this.#running.get(session) ??
      [pid, processFacts(pid)?.parent, processFacts(session)?.parent].some((one) => this.#isOtherSpawner(one))
    );
  }

  /** Another node, or a spawner. Its main thread has the priority of programs while it starts one, so all threads are checked. */
  #isOtherSpawner(pid = 0): boolean {
    return pid !== process.pid && threadsOf(pid).some((thread) => realTimePriority(thread) === this.#priority.node);
  }
}
