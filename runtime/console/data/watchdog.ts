// Detects that the server's feed of updates has fallen silent or behind. The browser reports neither: a frozen server
// and a dead network leave the stream open.

export const TICK_MS = 500;
/**
 * The server pings every second. Silence is counted in ticks, so a page that is itself busy does not blame the server.
 */
const SILENT_TICKS = 8;
/**
 * The limit for the gap between two ticks, and for the delay of a ping. A longer gap means that the computer has slept.
 * A longer delay means that the network cannot keep up.
 */
const MAX_DELAY_MS = 10_000;
/** The allowance for clock drift at each ping. It is far more than two clocks drift apart in a second. */
const DRIFT_MS = 1;

export type Outage = "silent" | "behind";

/** Watches one connection. It uses the wall clock, because the monotonic clock stands still while a computer sleeps. */
export class Watchdog {
  #silentTicks = 0;
  #tickEpochMs: number;
  /** How far the browser's clock is ahead of the server's, estimated from the fastest ping. */
  #offsetMs = Number.POSITIVE_INFINITY;

  constructor(nowEpochMs: number) {
    this.#tickEpochMs = nowEpochMs;
  }

  tick(nowEpochMs: number): Outage | undefined {
    const gapMs = nowEpochMs - this.#tickEpochMs;
    this.#tickEpochMs = nowEpochMs;
    this.#silentTicks += 1;
    if (gapMs > MAX_DELAY_MS) return "behind";
    return this.#silentTicks >= SILENT_TICKS ? "silent" : undefined;
  }

  received(): void {
    this.#silentTicks = 0;
  }

  ping(sentEpochMs: number, nowEpochMs: number): Outage | undefined {
    const offsetMs = nowEpochMs - sentEpochMs;
    this.#offsetMs = Math.min(this.#offsetMs + DRIFT_MS, offsetMs);
    return offsetMs - this.#offsetMs > MAX_DELAY_MS ? "behind" : undefined;
  }
}
