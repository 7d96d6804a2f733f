// A client for each service, which keeps working through all trials.

import { spawn } from "node:child_process";
import { EventEmitter, once } from "node:events";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { type Channel, Client } from "../../lab/client.ts";
import type { Command } from "../../lab/command.ts";
import { ROOT } from "../../runner/suites.ts";
import type { Scope } from "../../scope.ts";
import type { Order, Outcome } from "./exchanges.ts";
import type { Host } from "./host.ts";
import { addressOf, type Service } from "./services.ts";

const PAUSE_MS = 1_000;
/** The timer elapses every two seconds. */
const WRITE_TIMEOUT_MS = 5_000;
const WRITE_POLL_MS = 200;

export class Clients {
  readonly #clients = new Map<Service, Client>();
  readonly #outcomes = new EventEmitter().setMaxListeners(0);
  readonly #hosts: readonly Host[];
  readonly #send: (order: Order) => void;
  #lastId = 0;

  /** `enter` is the prefix of a command in the clients' network. */
  constructor(scope: Scope, enter: Command, hosts: readonly Host[], services: readonly Service[]) {
    const [program = "", ...words] = [...enter, process.execPath, "--import", "tsx"];
    const script = join(import.meta.dirname, "exchanges.ts");
    // Detached, so that it still answers the last requests after Ctrl-C.
    const child = spawn(program, [...words, script], {
      cwd: ROOT,
      detached: true,
      stdio: ["ignore", "inherit", "inherit", "ipc"],
    });
    child.on("message", ({ id, isServed }: Outcome) => this.#outcomes.emit(`${id}`, isServed));
    this.#send = (order) => child.send(order, (error) => error && this.#outcomes.emit(`${order.id}`, false));
    this.#hosts = hosts;

    for (const service of services) {
      const channel: Channel = { request: async () => ((await this.isServed(service)) ? "" : undefined) };
      this.#clients.set(service, new Client([channel], { pauseMs: PAUSE_MS }));
    }
    scope.after(async () => {
      // The pauses of a client do not keep this process alive, but the child does.
      await Promise.all([...this.#clients.values()].map((client) => client.stop()));
      child.kill();
    });
  }

  /** Makes a request now. */
  async isServed(service: Service): Promise<boolean> {
    const { client } = service;
    if ("directory" in client) return await this.#isWritten(client.directory);

    this.#lastId += 1;
    this.#send({ ...client, id: this.#lastId, host: addressOf(service) });
    const [isServed] = await once(this.#outcomes, `${this.#lastId}`);
    return isServed === true;
  }

  longestGapMs(service: Service, sinceMs: number): number {
    return this.#clients.get(service)?.longestGapMs(sinceMs) ?? 0;
  }

  async #isWritten(directory: string): Promise<boolean> {
    const sinceEpochMs = Date.now();
    while (Date.now() < sinceEpochMs + WRITE_TIMEOUT_MS) {
      await sleep(WRITE_POLL_MS);
      if (this.#hosts.some((host) => host.lastWriteEpochMs(directory) > sinceEpochMs)) return true;
    }
    return false;
  }
}
