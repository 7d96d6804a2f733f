// In-memory byte streams for the programs, connections and HTTP bodies of the fake world.

import { AgentError } from "../errors.ts";
import type { ByteReader, ByteWriter } from "../streams.ts";

/** Awaited at the start of every fake capability. It rejects if the call is aborted, or if the world is `dead`. */
export type FakeGuard = () => Promise<void>;

/** The error of a capability whose system call has failed. */
export function systemFailure(text: string, systemCode: string): AgentError {
  return new AgentError("generic", `${text} (${systemCode}).`, { systemCode });
}

/** Enough turns of the event loop for a plugin to react to its input, through streams and the kit's checks. */
const SETTLING_TURNS = 8;

/** Lets the plugin run until it has to wait. Counts turns of the event loop, not time. */
export async function settle(): Promise<void> {
  for (let turn = 0; turn < SETTLING_TURNS; turn += 1) await new Promise((resolve) => void setImmediate(resolve));
}

export class FakePipe implements ByteReader, ByteWriter {
  readonly #chunks: Uint8Array[] = [];
  readonly #waiting: ((bytes: Uint8Array | undefined) => void)[] = [];
  #ended = false;

  get ended(): boolean {
    return this.#ended;
  }

  readonly read = async (): Promise<Uint8Array | undefined> => {
    if (this.#chunks.length > 0 || this.#ended) return this.#chunks.shift();
    return await new Promise((resolve) => void this.#waiting.push(resolve));
  };

  readonly write = async (bytes: Uint8Array): Promise<void> => {
    if (this.#ended) throw systemFailure("The stream is closed", "EPIPE");
    if (bytes.length === 0) return;
    const reader = this.#waiting.shift();
    if (reader === undefined) this.#chunks.push(new Uint8Array(bytes));
    else reader(new Uint8Array(bytes));
  };

  readonly end = async (): Promise<void> => {
    this.#ended = true;
    for (const reader of this.#waiting.splice(0)) reader(undefined);
  };

  /** Writes the text and ends the stream. */
  finish(text: string): void {
    if (!this.#ended) void this.write(new TextEncoder().encode(text));
    void this.end();
  }

  /** Drains the unread bytes as text. */
  takeText(): string {
    return Buffer.concat(this.#chunks.splice(0)).toString("utf8");
  }
}
