// The inactivity timeout of a socket or an HTTP request.

import { setTimeout, type Timeout } from "./node/timers.ts";

export class IdleTimer {
  readonly #onIdle: () => void;
  #timer: Timeout | undefined;

  constructor(onIdle: () => void) {
    this.#onIdle = onIdle;
  }

  /** 0 disables it. */
  set(timeoutMs: number): void {
    this.#timer?.close();
    this.#timer = timeoutMs > 0 ? setTimeout(this.#onIdle, timeoutMs) : undefined;
  }

  touch(): void {
    this.#timer?.refresh();
  }
}
