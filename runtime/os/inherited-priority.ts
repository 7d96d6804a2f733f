// Programs that plugins run come before ordinary work, and what they start inherits that. A service that such a program leaves
// behind must not keep it. It is told by the priority that only programs have: whoever has it and belongs to the session of no
// running program was left behind. This also finds what left the session early, and what runs for too long to come first.

import type { ChildProcess } from "node:child_process";
import { readdirSync, readFileSync } from "node:fs";
import { realTimePriority } from "./native.ts";

/** A program that takes longer goes on as ordinary work. */
const FIRST_MS = 10_000;

const LOOK_INTERVAL_MS = 250;

/** Finds what programs leave behind. */
export class Leftovers {
  readonly #priority: { readonly program: number; readonly node: number };
  readonly #makeOrdinary: (pid: number) => void;
  /** Programs that come first, each the leader of a session. */
  readonly #running = new Set<number>();
  #timer: NodeJS.Timeout | undefined;

  constructor(priority: { readonly program: number; readonly node: number }, makeOrdinary: (pid: number) => void) {
    this.#priority = priority;
    this.#makeOrdinary = makeOrdinary;
  }

  /** A program has started, as the leader of a session. */
  follow(program: ChildProcess): void {
    const { pid } = program;
    if (pid === undefined) return;
    this.#running.add(pid);
    const end = setTimeout(() => this.#running.delete(pid), FIRST_MS).unref();
    program.once("exit", () => {
      clearTimeout(end);
      this.#running.delete(pid);
    });
    this.#timer ??= setInterval(() => this.#look(), LOOK_INTERVAL_MS).unref();
  }

  #look(): void {
    // Before the look: what ended since the last one may have left something behind.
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

  /** To a program that runs, of this node or of another one on this machine. */
  #belongs(pid: number): boolean {
    const { session } = family(pid);
    if (this.#running.has(session)) return true;
    const { parent } = family(session);
    return parent > 0 && parent !== process.pid && realTimePriority(parent) === this.#priority.node;
  }
}

/** Parent and session of a process; 0 when it has gone. */
function family(pid: number): { readonly parent: number; readonly session: number } {
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, "latin1");
    // The name in parentheses may hold anything, parentheses too.
    const [, parent, , session] = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
    return { parent: Number(parent), session: Number(session) };
  } catch {
    return { parent: 0, session: 0 };
  }
}
