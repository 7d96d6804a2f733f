// Moves the primary under long-lived clients, and judges for how long each of them does not work.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { eventually } from "../../eventually.ts";
import { gapsBetween } from "../../lab/client.ts";
import type { Campaign } from "./campaign.ts";
import { requestScript } from "./database.ts";
import type { Host } from "./host.ts";
import type { Observer } from "./observer.ts";
import type { Rig } from "./rig.ts";
import type { Setting } from "./settings.ts";

const MAX_GAP_MS = 2_000;
/** A client that takes longer counts as hung. */
const HUNG_MS = 20_000;

interface LongLivedClient {
  readonly name: string;
  /** When it has worked. */
  readonly timesMs: number[];
  /** The longest gap of each switchover. */
  readonly gapsMs: number[];
}

export class Switchovers {
  readonly #rig: Rig;
  readonly #observer: Observer;
  readonly #settings: readonly Setting[];
  readonly #clients: readonly LongLivedClient[];

  constructor(rig: Rig, observer: Observer, settings: readonly Setting[]) {
    this.#rig = rig;
    this.#observer = observer;
    this.#settings = settings;
    this.#clients = settings.flatMap(({ clients = [] }) => clients.map((name) => ({ name, timesMs: [], gapsMs: [] })));
  }

  /** Returns false if the database has not recovered. */
  async play(count: number, campaign: Campaign): Promise<boolean> {
    // Without the relay, a client also waits until its kernel repeats the connection request.
    await this.#setRelay(true);
    const stopClients = this.#startClients();
    try {
      for (let done = 0; done < count; done += 1) {
        await this.#switchOver();
        if (!(await campaign.recover())) return false;
      }
    } finally {
      await stopClients();
    }

    await this.#setRelay(false);
    await this.#cleanUp(await this.#primary());
    await campaign.audit();
    return true;
  }

  figures(): string[] {
    return this.#clients.flatMap(({ name, gapsMs }) => (gapsMs.length === 0 ? [] : `${name} ${gapsMs.join("/")} ms`));
  }

  async #setRelay(isOn: boolean): Promise<void> {
    const { cluster, database } = this.#rig;
    const command = `systole resource update ${database.resource}-ip --param relayConnections=${isOn} --yes --wait`;
    await cluster.sh((await this.#primary()).node, command);
  }

  #startClients(): () => Promise<unknown> {
    const application = [process.execPath, "--import", "tsx", join(import.meta.dirname, "application.ts")];
    const names = this.#clients.map(({ name }) => name);
    const [program = "", ...args] = [...this.#rig.cluster.enter("client"), ...application, ...names];
    const child = spawn(program, args, { stdio: ["pipe", "pipe", "inherit"] });
    createInterface(child.stdout).on("line", (line) => {
      this.#clients.find(({ name }) => name === line)?.timesMs.push(performance.now());
    });

    const exit = once(child, "close");
    return () => {
      child.stdin.end();
      return exit;
    };
  }

  async #switchOver(): Promise<void> {
    const { cluster, database, journal, machines } = this.#rig;
    const former = await this.#primary();
    const target = machines[(machines.indexOf(former) + 1) % machines.length] ?? former;
    const clone = `${database.resource}-clone`;
    await this.#untilAllWork();

    const startMs = performance.now();
    await cluster.sh(target.node, `systole resource move ${clone} ${target.node.name} --promoted --yes`);
    await eventually(() => this.#observer.primary() === target, "the new primary");
    await this.#untilAllWork();

    for (const { name, timesMs, gapsMs } of this.#clients) {
      const [longest] = gapsBetween([startMs, ...timesMs.filter((atMs) => atMs > startMs), performance.now()]);
      const gapMs = Math.round(longest?.durationMs ?? 0);
      gapsMs.push(gapMs);

      const text = `switchover to ${target.node.name}: ${name} was interrupted for ${gapMs} ms`;
      if (gapMs > MAX_GAP_MS) journal.finding(`${text}, more than ${MAX_GAP_MS} ms`);
      else journal.note(text);
    }

    await this.#cleanUp(former);
    await cluster.sh(target.node, `systole resource clear ${clone} --yes`);
  }

  #primary(): Promise<Host> {
    return eventually(() => this.#observer.primary(), "a primary");
  }

  async #untilAllWork(): Promise<void> {
    const sinceMs = performance.now();
    const idle = () => this.#clients.filter(({ timesMs }) => (timesMs.at(-1) ?? 0) < sinceMs).map(({ name }) => name);
    await eventually(() => idle().length === 0, "all clients work", { timeoutMs: HUNG_MS }).catch(() =>
      this.#rig.journal.finding(`these clients hang: ${idle().join(", ")}`),
    );
  }

  async #cleanUp({ node }: Host): Promise<void> {
    const { cluster, database } = this.#rig;
    for (const { name, afterClients } of this.#settings)
      if (afterClients !== undefined)
        await eventually(() => cluster.sh(node, requestScript(database, "127.0.0.1", afterClients)), name);
  }
}
