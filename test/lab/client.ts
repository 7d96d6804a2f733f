// A client that keeps sending numbered requests through a fault. It records which were acknowledged and when, so that a
// test can find lost writes and gaps in the service.

import { setTimeout as sleep } from "node:timers/promises";
import { eventually } from "../eventually.ts";

/** One way to reach the service. */
export interface Channel {
  /** Resolves with the answer, or with undefined if the request has failed. It must have a timeout. */
  request(number: number): Promise<string | undefined>;
  close?(): void;
}

/** Times are those of `performance.now()`. */
export interface Acknowledgement {
  readonly number: number;
  readonly answer: string;
  readonly atMs: number;
}

/** A time without an acknowledgement. */
export interface Gap {
  readonly fromMs: number;
  readonly durationMs: number;
}

export interface ClientOptions {
  /** The pause after each request, and so the resolution of a gap. */
  readonly pauseMs: number;
  /** Sends without waiting for earlier requests, so that no timeout adds to a gap. */
  readonly overlaps?: boolean;
  readonly onAcknowledgement?: (acknowledgement: Acknowledgement) => void;
}

export class Client {
  readonly acknowledged: Acknowledgement[] = [];
  sent = 0;
  failed = 0;
  readonly #options: ClientOptions;
  readonly #stop = new AbortController();
  readonly #running: Promise<unknown>;
  readonly #startedMs = performance.now();
  #stoppedMs: number | undefined;

  /** Starts at once, on all channels independently. No number is sent twice. */
  constructor(channels: readonly Channel[], options: ClientOptions) {
    this.#options = options;
    this.#running = Promise.all(channels.map((channel) => this.#run(channel)));
  }

  /** Waits until a request that is sent after this call is acknowledged. */
  served(what = "the client is served"): Promise<Acknowledgement> {
    const { sent } = this;
    return eventually(() => this.acknowledged.findLast(({ number }) => number > sent), what);
  }

  /** The last acknowledgement before that time. */
  before(timeMs: number): Acknowledgement | undefined {
    return this.acknowledged.findLast(({ atMs }) => atMs < timeMs);
  }

  /** The gaps since that time, the longest first. An outage that has not ended counts until now, or the stop. */
  gaps(sinceMs = this.acknowledged[0]?.atMs ?? this.#startedMs): Gap[] {
    const timesMs = this.acknowledged.map(({ atMs }) => atMs).filter((atMs) => atMs > sinceMs);
    return gapsBetween([sinceMs, ...timesMs, this.#stoppedMs ?? performance.now()]);
  }

  longestGapMs(sinceMs?: number): number {
    return this.gaps(sinceMs)[0]?.durationMs ?? 0;
  }

  /** Waits for the requests in flight, and closes the channels. */
  async stop(): Promise<void> {
    this.#stop.abort();
    await this.#running;
    this.#stoppedMs ??= performance.now();
  }

  async #run(channel: Channel): Promise<void> {
    const { signal } = this.#stop;
    let inFlight: Promise<unknown> = Promise.resolve();
    while (!signal.aborted) {
      const request = this.#send(channel);
      inFlight = inFlight.then(() => request);
      if (!this.#options.overlaps) await inFlight;
      // Unreferenced, so that a test that fails before `stop` still ends. Only `stop` makes it reject.
      await sleep(this.#options.pauseMs, undefined, { signal, ref: false }).catch(() => {});
    }

    await inFlight;
    channel.close?.();
  }

  async #send(channel: Channel): Promise<void> {
    this.sent += 1;
    const number = this.sent;
    const answer = await channel.request(number);
    if (answer === undefined) {
      this.failed += 1;
      return;
    }

    const acknowledgement = { number, answer, atMs: performance.now() };
    this.acknowledged.push(acknowledgement);
    this.#options.onAcknowledgement?.(acknowledgement);
  }
}

/** The gaps between ascending times, the longest first. */
export function gapsBetween(timesMs: readonly number[]): Gap[] {
  const gaps = timesMs.slice(0, -1).map((fromMs, at) => ({ fromMs, durationMs: (timesMs[at + 1] ?? fromMs) - fromMs }));
  return gaps.sort((a, b) => b.durationMs - a.durationMs);
}
