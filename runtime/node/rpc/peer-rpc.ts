// Questions to other nodes of the view over the channel between them: each has a number, and is waited for no longer than a bounded time.

import { randomInt } from "node:crypto";
import type { NodeId } from "../../kernel/membership/view.ts";

/** Below this a life of the node begins to number its questions. */
const FIRST_REQUESTS = 2 ** 47;

/** What was asked and is not answered yet. */
export class PeerQuestions<Answer> {
  readonly #asked = new Map<string, (answer: Answer | undefined) => void>();
  /** Begins anywhere: what answers a question of this node's earlier life is no answer to one of this life. */
  #last = randomInt(FIRST_REQUESTS);
  readonly #isTooOld: (peer: NodeId) => boolean;

  /** `isTooOld`: the release of that peer does not know the question, so nobody waits for it. */
  constructor(isTooOld: (peer: NodeId) => boolean = () => false) {
    this.#isTooOld = isTooOld;
  }

  /** Never rejects; undefined when no answer came in time. */
  ask(peer: NodeId, patienceMs: number, send: (request: number) => void): Promise<Answer | undefined> {
    if (this.#isTooOld(peer)) return Promise.resolve(undefined);
    this.#last += 1;
    const request = this.#last;
    const key = `${peer} ${request}`;
    return new Promise((resolve) => {
      const settle = (answer: Answer | undefined): void => {
        clearTimeout(timer);
        this.#asked.delete(key);
        resolve(answer);
      };
      const timer = setTimeout(() => settle(undefined), patienceMs);
      timer.unref();
      this.#asked.set(key, settle);
      send(request);
    });
  }

  /** What nobody asked that node for is dropped. */
  answered(from: NodeId, request: number, answer: Answer): void {
    this.#asked.get(`${from} ${request}`)?.(answer);
  }
}
