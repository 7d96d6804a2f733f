// Pending requests by id. Several callers may wait for one id, because a client that lost its connection retries.

export class Waiters<Result> {
  readonly #waiting = new Map<string, ((response: Result) => void)[]>();

  /** Resolves with the next response for this id. */
  wait(id: string): Promise<Result> {
    return new Promise((resolve) => {
      const others = this.#waiting.get(id);
      if (others === undefined) this.#waiting.set(id, [resolve]);
      else others.push(resolve);
    });
  }

  resolve(id: string, response: Result): void {
    const waiting = this.#waiting.get(id) ?? [];
    this.#waiting.delete(id);
    for (const resolve of waiting) resolve(response);
  }
}
