// A client that continuously sends numbered records to the virtual IP, and tracks the acknowledged ones.

import { randomUUID } from "node:crypto";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { SERVICE_ADDRESS } from "./configuration.ts";
import type { Lab } from "./lab.ts";

const RECORD_PAUSE_MS = 250;
const RECONNECT_PAUSE_MS = 2_000;
/** Idle timeout of a connection to an unresponsive machine. */
const SILENCE_SECONDS = 20;

export interface Acknowledgement {
  readonly record: string;
  readonly node: string;
  readonly atMs: number;
}

export class Client {
  readonly acknowledged: Acknowledgement[] = [];
  readonly #prefix = randomUUID().slice(0, 8);
  readonly #ended: Promise<void>;
  #sent = 0;
  #isStopped = false;

  constructor(lab: Lab) {
    this.#ended = this.#write(lab);
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#ended;
  }

  /** The longest time between two acknowledgements. */
  get longestGapMs(): number {
    const times = this.acknowledged.map(({ atMs }) => atMs);
    return times.reduce((longest, atMs, index) => Math.max(longest, atMs - (times[index - 1] ?? atMs)), 0);
  }

  async #write(lab: Lab): Promise<void> {
    while (!this.#isStopped) {
      await this.#connect(lab);
      await sleep(RECONNECT_PAUSE_MS);
    }
  }

  /** One record at a time, until the connection ends. */
  async #connect(lab: Lab): Promise<void> {
    const target = `TCP:${SERVICE_ADDRESS},connect-timeout=5`;
    const { stdin, stdout, stderr } = lab.spawnInside(["socat", "-T", `${SILENCE_SECONDS}`, "-", target]);
    stderr.resume();
    stdin.on("error", () => {});
    const send = (): void => {
      this.#sent += 1;
      if (this.#isStopped) stdin.end();
      else stdin.write(`${this.#prefix}-${this.#sent}\n`);
    };
    send();
    for await (const line of createInterface({ input: stdout })) {
      const [record = "", node = ""] = line.split(" ");
      this.acknowledged.push({ record, node, atMs: performance.now() });
      await sleep(RECORD_PAUSE_MS);
      send();
    }
    stdin.destroy();
  }
}
