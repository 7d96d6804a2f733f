// The inactivity timeout of a socket or an HTTP request.

import { setTimeout, type Timeout } from "./node/timers.ts";

export class IdleTimer {
  readonly #onIdle: () => void;
  #timer: Timeout | undefined;

  constructor(onIdle: () => void) {
    this.#onIdle = onIdle;
  }

  /** 0 switches it off. */
  set(timeoutMs: number): void {
    this.#timer?.close();
    this.#timer = timeoutMs > 0 ? setTimeout(this.#onIdle, timeoutMs) : undefined;
  }

  /** There was activity. */
  touch(): void {
    this.#timer?.refresh();
  }
}
