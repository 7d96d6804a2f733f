// Three machines that run a database as its recipe says, with the settings of an installation.

import { eventually } from "../../eventually.ts";
import type { Cluster, CommandResult } from "../../lab/cluster.ts";
import { followRecipe, recipeCluster } from "../../lab/recipes.ts";
import type { Scope } from "../../scope.ts";
import { type Database, requestScript, VIRTUAL_IP } from "./database.ts";
import { Host } from "./host.ts";
import type { Journal } from "./journal.ts";
import { applySettings, type Setting } from "./settings.ts";

/** The product's default. Setting it gives the nodes the product's own heartbeat interval too. */
export const DETECTION_MS = 1_000;

export class Rig {
  readonly cluster: Cluster;
  readonly database: Database;
  readonly journal: Pick<Journal, "note" | "finding">;
  readonly machines: readonly Host[];
  /** The machines whose replication is cut. */
  readonly cut = new Set<Host>();
  onCrash: (machine: Host) => void = () => {};
  #commands = 0;
  /** The output of `status --check` without the database. In a container, it warns of missing capabilities. */
  #baseline = "";

  private constructor(cluster: Cluster, database: Database, journal: Rig["journal"]) {
    this.cluster = cluster;
    this.database = database;
    this.journal = journal;
    const events = {
      note: (text: string) => journal.note(text),
      failed: (text: string) => journal.finding(text),
      crashed: (machine: Host) => this.onCrash(machine),
    };
    this.machines = cluster.nodes.map((node) => new Host(cluster, node, database.disk, events));
  }

  /** Starts the cluster, without the database yet. */
  static async create(
    scope: Scope,
    database: Database,
    journal: Rig["journal"],
    detectionTimeoutMs = DETECTION_MS,
  ): Promise<Rig> {
    const rig = new Rig(await recipeCluster(scope, 3, { detectionTimeoutMs }), database, journal);
    // It would request the full state of each node after every change.
    rig.cluster.watch.close();
    scope.after(() => Promise.all(rig.machines.map((machine) => machine.retire())));
    return rig;
  }

  /** Resolves when the database accepts writes. */
  async install(settings: readonly Setting[] = []): Promise<void> {
    for (const machine of this.machines) await machine.addDisk();
    await eventually(async () => !(await this.#check()).includes("CRITICAL"), "the fence device runs");
    this.#baseline = await this.#check();
    this.journal.note(`without the database: ${this.#baseline}`);

    for (const { beforeRecipe } of settings) await beforeRecipe?.(this.cluster);
    await followRecipe(this.cluster, this.database.page);
    if (settings.length > 0) await applySettings(this.cluster, this.database, settings);
    await eventually(async () => (await this.request(this.database.requests.prepare)).code === 0, "the first write");
  }

  /** Whether `status --check` finds nothing wrong, apart from the limits of this machine. */
  async isGreen(): Promise<boolean> {
    const verdict = await this.#check();
    return verdict.startsWith("SYSTOLE OK") || verdict === this.#baseline;
  }

  /** Sends requests to the virtual IP. */
  request(requests: string): Promise<CommandResult> {
    return this.cluster.attempt("client", requestScript(this.database, VIRTUAL_IP, requests));
  }

  /** The process id of each machine's server; empty where none runs. */
  serverPids(): Promise<string[]> {
    const pidOn = async ({ node }: Host) => (await this.cluster.attempt(node, `head -1 ${this.database.pidFile}`)).out;
    return Promise.all(this.machines.map(pidOn));
  }

  /** Runs an operator's command on each running machine in turn. */
  async operate(command: string): Promise<CommandResult> {
    const running = this.machines.filter(({ state }) => state === "on");
    this.#commands += 1;
    const machine = running[this.#commands % running.length];
    if (machine === undefined) return { code: null, out: "", err: "no node runs" };
    return await this.cluster.attempt(machine.node, command);
  }

  /** The output line of `status --check`, without its numbers. */
  async #check(): Promise<string> {
    return (await this.operate("systole status --check")).out.replace(/ \|.*/s, "");
  }
}
