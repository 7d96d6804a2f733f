// What happened in one round, and the checks that depend on it: which servers were restarted, and which assets
// survived.

import type { FaultKind } from "./faults.ts";
import type { Host } from "./host.ts";
import type { Observer } from "./observer.ts";
import type { Rig } from "./rig.ts";
import type { Asset, Setting } from "./settings.ts";

export class Round {
  readonly events: FaultKind[] = [];
  /** Includes machines that were fenced, or whose disk was full. */
  readonly crashed = new Set<Host>();
  hasAcceptedLoss = false;
  /** Whether replication returned only after a command. */
  isAided = false;
  readonly #rig: Rig;
  readonly #observer: Observer;
  readonly #settings: readonly Setting[];
  /** Those that existed when the round began. */
  readonly #assets: Asset[] = [];
  #pids: readonly string[] = [];
  #primary: Host | undefined;

  constructor(rig: Rig, observer: Observer, settings: readonly Setting[]) {
    this.#rig = rig;
    this.#observer = observer;
    this.#settings = settings;
  }

  async begin(): Promise<void> {
    for (const { asset } of this.#settings)
      if (asset !== undefined && (await asset.create(this.#rig))) this.#assets.push(asset);
    this.#pids = await this.#rig.serverPids();
    this.#primary = this.#observer.primary();
  }

  /** Without a log on disk, a copy that restarts after a crash lacks writes. */
  mayLoseAllCopies(): boolean {
    return this.crashed.size > 0 && this.#settings.some(({ isVolatile }) => isVolatile);
  }

  /** Call it when the database has recovered. With several events, nothing can be blamed on one. */
  async check(): Promise<void> {
    const [event, ...others] = this.events;
    if (event === undefined || others.length > 0) return;

    if (this.crashed.size === 0) await this.#checkRestarts(event);

    for (const { name, survives, query } of this.#assets) {
      if (!survives(event, this.crashed.size)) continue;
      const { out, err } = await this.#rig.request(query);
      if (out.trim() === "t") this.#rig.journal.note(`${name} has survived`);
      else this.#rig.journal.finding(`${name} is lost after ${event} ${err}`);
    }
  }

  async #checkRestarts(event: FaultKind): Promise<void> {
    const { journal, machines } = this.#rig;
    const pids = await this.#rig.serverPids();
    const restarted = machines.filter((_, at) => pids[at] !== this.#pids[at]).map(({ node }) => node.name);
    journal.note(`restarted: ${restarted.join(" ") || "no server"}`);

    if (event === "busy" && restarted.length > 0) journal.finding(`a busy period has restarted ${restarted}`);
    if (event === "busy" && this.#observer.primary() !== this.#primary)
      journal.finding("a busy period has moved the primary");
    if ((event === "restart" || event === "rolling-restart") && restarted.length < machines.length)
      journal.finding(`${event} has restarted only [${restarted}]`);
  }
}
