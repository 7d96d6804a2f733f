// Two or three machines that run a database as its recipe says, with the settings of an installation.

import { eventually } from "../../eventually.ts";
import type { Cluster, CommandResult } from "../../lab/cluster.ts";
import { followRecipe, recipeCluster } from "../../lab/recipes.ts";
import { Session } from "../../lab/session.ts";
import type { Scope } from "../../scope.ts";
import { type Database, requestScript, VIRTUAL_IP } from "./database.ts";
import { Host } from "./host.ts";
import type { Journal } from "./journal.ts";
import { applySettings, type Setting } from "./settings.ts";

/** The product's default. Setting it gives the nodes the product's own heartbeat interval too. */
export const DETECTION_MS = 1_000;
/** A server that takes longer to answer counts as down. */
export const ANSWER_MS = 3_000;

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
    nodes = 3,
  ): Promise<Rig> {
    const config = { detectionTimeoutMs, ...(nodes === 2 && { quorum: { twoNode: true } }) };
    const rig = new Rig(await recipeCluster(scope, nodes, config), database, journal);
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
    const forNodes = (script: string) => (this.machines.length === 2 ? script.replace(" n3=192.0.2.3", "") : script);
    await followRecipe(this.cluster, this.database.page, forNodes);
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

  /** Asks a machine's server; undefined if it does not answer. */
  async roleOf({ node }: Host): Promise<"primary" | "replica" | undefined> {
    const session = new Session(
      [...this.cluster.enter(node), ...this.database.client("127.0.0.1", "admin")],
      ANSWER_MS,
    );
    const reading = await this.database.read(session);
    session.close();
    return reading && (reading.isPrimary ? "primary" : "replica");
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
