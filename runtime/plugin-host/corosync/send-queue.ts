// Queues messages in order while the Corosync daemon is congested or forms a new ring.

/** The pause before a retry, about the daemon's own flow control interval. */
const PAUSE_MS = 1;

/** Beyond this, the oldest messages are dropped. Members request them again if they need them. */
const MAX_QUEUED = 8_192;

export class SendQueue {
  readonly #put: (bytes: Uint8Array) => boolean;
  readonly #warn: (text: string) => void;
  #waiting: Uint8Array[] = [];
  #timer: NodeJS.Timeout | undefined;
  #lost = 0;

  /** `put` returns whether the daemon accepted the message. */
  constructor(put: (bytes: Uint8Array) => boolean, warn: (text: string) => void) {
    this.#put = put;
    this.#warn = warn;
  }

  send(bytes: Uint8Array): void {
    if (this.#timer === undefined && this.#put(bytes)) return;
    this.#waiting.push(bytes);
    if (this.#waiting.length > MAX_QUEUED) {
      this.#waiting.shift();
      this.#lost += 1;
      if (this.#lost === 1)
        this.#warn(
          `Corosync accepts no messages, so the oldest of ${MAX_QUEUED} queued ones are dropped. Is its network overloaded?`,
        );
    }
    this.#timer ??= setTimeout(this.#flush, PAUSE_MS);
  }

  readonly #flush = (): void => {
    let sent = 0;
    for (const bytes of this.#waiting) {
      if (!this.#put(bytes)) break;
      sent += 1;
    }
    this.#waiting = this.#waiting.slice(sent);
    if (this.#waiting.length === 0) this.#lost = 0;
    this.#timer = this.#waiting.length === 0 ? undefined : setTimeout(this.#flush, PAUSE_MS);
  };

  close(): void {
    clearTimeout(this.#timer);
    this.#waiting = [];
  }
}
