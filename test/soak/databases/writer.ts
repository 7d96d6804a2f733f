// A client that continuously writes numbers, and records which were acknowledged.

import { setTimeout as sleep } from "node:timers/promises";
import type { Database } from "./kinds.ts";
import type { Session } from "./session.ts";

export interface Write {
  readonly number: number;
  /** When it was acknowledged, by `performance.now()`. */
  readonly atMs: number;
}

export class Writer {
  readonly acknowledged: Write[] = [];
  /** Attempts without an acknowledgement. */
  failed = 0;
  #last = 0;
  #isStopped = false;
  readonly #running: Promise<unknown>;

  /** Each session writes on its own, with a pause after each attempt. No number is tried twice. */
  constructor(database: Pick<Database, "write">, sessions: readonly Session[], pauseMs: number) {
    this.#running = Promise.all(sessions.map((session) => this.#run(database, session, pauseMs)));
  }

  /** The last write that was acknowledged before that time. */
  before(atMs: number): Write | undefined {
    return this.acknowledged.findLast((write) => write.atMs < atMs);
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#running;
  }

  async #run(database: Pick<Database, "write">, session: Session, pauseMs: number): Promise<void> {
    while (!this.#isStopped) {
      this.#last += 1;
      const number = this.#last;
      if (await database.write(session, number)) this.acknowledged.push({ number, atMs: performance.now() });
      else this.failed += 1;
      await sleep(pauseMs);
    }
    session.close();
  }
}
