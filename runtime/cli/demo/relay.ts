// The network of the interactive demo: a UDP relay, which can cut a node off without root. Each node's configuration
// lists its peers at addresses of this relay. The relay has its own thread, so that the nodes stay connected while the
// main thread waits for its terminal.

import { once } from "node:events";
import type { Worker } from "node:worker_threads";
import { errorText, SystoleError } from "../../os/errors.ts";
import { startOrdinaryWorker } from "../../os/threads.ts";

/** The addresses of a node on one link: `own` is where the node listens, and `relayed` is where its peers send to. */
export interface LinkAddresses {
  readonly own: string;
  readonly relayed: string;
}

export interface RelaySettings {
  readonly port: number;
  /** By link, then by node. */
  readonly links: readonly (readonly LinkAddresses[])[];
  /** By node: 1 while it is cut off. Shared between the threads. */
  readonly cut: Uint8Array;
}

export class Relay {
  readonly #worker: Worker;
  readonly #cut: Uint8Array;

  private constructor(worker: Worker, cut: Uint8Array) {
    this.#worker = worker;
    this.#cut = cut;
  }

  /** @throws SystoleError `socket-failed` */
  static async start(port: number, links: RelaySettings["links"]): Promise<Relay> {
    const cut = new Uint8Array(new SharedArrayBuffer(links[0]?.length ?? 0));
    const workerData: RelaySettings = { port, links, cut };
    const worker = startOrdinaryWorker("demo-relay", { workerData });
    await once(worker, "message").catch((error: unknown) => {
      throw new SystoleError("socket-failed", `The demo's network did not start: ${errorText(error)}. Start it again.`);
    });
    return new Relay(worker, cut);
  }

  isCut(index: number): boolean {
    return Atomics.load(this.#cut, index) === 1;
  }

  setCut(index: number, isCut: boolean): void {
    Atomics.store(this.#cut, index, isCut ? 1 : 0);
  }

  async close(): Promise<void> {
    await this.#worker.terminate();
  }
}
