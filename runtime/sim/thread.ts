// A simulated thread: runs its actions in order, and holds them while it is stopped.

import type { Action, EventQueue } from "./queue.ts";

/** How many datagrams the socket buffers for a stopped thread. Further datagrams are dropped. */
const SOCKET_BUFFER_DATAGRAMS = 512;

export class Thread {
  readonly #queue: EventQueue;
  readonly #delayMs: number;
  #stopped = 0;
  #ended = false;
  #lastArrivalMs = 0;
  #backlog: Action[] = [];

  /** `delayMs` is the latency of `post`. */
  constructor(queue: EventQueue, delayMs: number) {
    this.#queue = queue;
    this.#delayMs = delayMs;
  }

  get ended(): boolean {
    return this.#ended;
  }

  /** True if an action would run at once. */
  get isFree(): boolean {
    return !this.#ended && this.#stopped === 0;
  }

  get stopped(): boolean {
    return this.#stopped > 0;
  }

  /** From another thread: runs after a delay, in order. */
  post(action: Action): void {
    this.#lastArrivalMs = Math.max(this.#lastArrivalMs, this.#queue.nowMs + this.#delayMs);
    this.#queue.at(this.#lastArrivalMs, () => this.run(action));
  }

  /** Runs now, or when the thread resumes. */
  run(action: Action): void {
    if (this.#ended) return;
    if (this.#stopped > 0) this.#backlog.push(action);
    else action();
  }

  /** Like `run`, but drops the datagram if the buffer is full. */
  receive(action: Action): void {
    if (this.#stopped > 0 && this.#backlog.length >= SOCKET_BUFFER_DATAGRAMS) return;
    this.run(action);
  }

  /** Each `stop` needs its own `resume`. */
  stop(): void {
    this.#stopped += 1;
  }

  resume(): void {
    this.#stopped -= 1;
    if (this.#stopped > 0) return;
    const backlog = this.#backlog;
    this.#backlog = [];
    for (const action of backlog) this.run(action);
  }

  end(): void {
    this.#ended = true;
    this.#backlog = [];
  }
}
