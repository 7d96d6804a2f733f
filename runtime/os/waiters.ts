// Pending requests by id. Several callers may wait for one id, because a client that lost its connection retries.

import { append } from "../kernel/objects.ts";

export class Waiters<Result> {
  readonly #waiting = new Map<string, ((response: Result) => void)[]>();

  /** Resolves with the next response for this id. */
  wait(id: string): Promise<Result> {
    return new Promise((resolve) => append(this.#waiting, id, resolve));
  }

  resolve(id: string, response: Result): void {
    const waiting = this.#waiting.get(id) ?? [];
    this.#waiting.delete(id);
    for (const resolve of waiting) resolve(response);
  }
}
