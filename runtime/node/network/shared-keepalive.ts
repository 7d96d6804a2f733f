// Passes the time of the main thread's last keepalive to the network thread in shared memory. A message would wake that
// thread, whereas it reads this in the steps that it takes anyway.

/** One end of the memory. It holds the lowest 32 bits of the time in milliseconds, which is enough for a difference. */
export class SharedKeepalive {
  readonly memory: SharedArrayBuffer;
  readonly #cell: Int32Array;
  #taken = 0;

  constructor(memory = new SharedArrayBuffer(4)) {
    this.memory = memory;
    this.#cell = new Int32Array(memory);
  }

  /** Records a keepalive, and returns the time since the previous one. */
  put(nowMs: number): number {
    return (nowMs - Atomics.exchange(this.#cell, 0, nowMs | 0)) >>> 0;
  }

  /** The age of the last keepalive; undefined if it was taken before. */
  take(nowMs: number): number | undefined {
    const stamp = Atomics.load(this.#cell, 0);
    if (stamp === this.#taken) return undefined;
    this.#taken = stamp;
    return Math.max(0, (nowMs - stamp) | 0);
  }
}
