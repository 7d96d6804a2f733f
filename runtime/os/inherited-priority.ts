// Demotes processes that have inherited real-time priority. Programs that plugins run get that priority and pass it to their children, but a service that they
// leave behind must not keep it.
// Only programs have this priority, so a process that has it and is not in the session of a running program is a leftover. This also catches processes that
// left the session early, and programs that run too long.

import type { ChildProcess } from "node:child_process";
import { readdirSync, readFileSync } from "node:fs";
import { realTimePriority } from "./native.ts";

/** A program that takes longer continues at normal priority. */
const MAX_PRIORITY_MS = 10_000;

const SCAN_INTERVAL_MS = 250;

export class LeftoverDemoter {
  readonly #priority: { readonly program: number; readonly node: number };
  readonly #makeOrdinary: (pid: number) => void;
  /** Pids of the prioritized programs, each a session leader. */
  readonly #running = new Set<number>();
  #timer: NodeJS.Timeout | undefined;

  constructor(priority: { readonly program: number; readonly node: number }, makeOrdinary: (pid: number) => void) {
    this.#priority = priority;
    this.#makeOrdinary = makeOrdinary;
  }

  /** Tracks a program that has just started as a session leader. */
  track(program: ChildProcess): void {
    const { pid } = program;
    if (pid === undefined) return;
    this.#running.add(pid);
    const end = setTimeout(() => this.#running.delete(pid), MAX_PRIORITY_MS).unref();
    program.once("exit", () => {
      clearTimeout(end);
      this.#running.delete(pid);
    });
    this.#timer ??= setInterval(() => this.#scan(), SCAN_INTERVAL_MS).unref();
  }

  #scan(): void {
    // Decided before the scan: a program that exited since the last one may have left something behind.
    const last = this.#running.size === 0;
    for (const entry of readdirSync("/proc")) {
      const pid = Number(entry);
      if (Number.isInteger(pid) && realTimePriority(pid) === this.#priority.program && !this.#belongs(pid))
        this.#makeOrdinary(pid);
    }
    if (!last) return;
    clearInterval(this.#timer);
    this.#timer = undefined;
  }

  /** Whether it belongs to a running program, of this node or of another on this machine. */
  #belongs(pid: number): boolean {
    const { session } = parentAndSession(pid);
    if (this.#running.has(session)) return true;
    const { parent } = parentAndSession(session);
    return parent > 0 && parent !== process.pid && realTimePriority(parent) === this.#priority.node;
  }
}

/** Both are 0 if the process is gone. */
function parentAndSession(pid: number): { readonly parent: number; readonly session: number } {
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, "latin1");
    // The name in parentheses may contain anything, parentheses too.
    const [, parent, , session] = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
    return { parent: Number(parent), session: Number(session) };
  } catch {
    return { parent: 0, session: 0 };
  }
}
