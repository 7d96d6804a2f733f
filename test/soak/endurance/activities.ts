// What happens to the cluster of the endurance campaign, and how often.

import { randomUUID } from "node:crypto";
import { copyFileSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { connect } from "node:net";
import { join } from "node:path";
import { setTimeout as wait } from "node:timers/promises";
import { connectApi } from "../../../runtime/client/connection.ts";
import type { Random } from "../../../runtime/sim/random.ts";
import { eventually } from "../../eventually.ts";
import type { ClusterNode } from "../../lab/cluster.ts";
import { WAIT_MS } from "../../lab/command.ts";
import type { Container } from "../../lab/machines/container.ts";
import type { Site } from "../chaos/site.ts";
import { PASSWORD, Tenants } from "./tenants.ts";
import { commandOf, descendantsOf, SANDBOX } from "./usage.ts";

/** The only node that fails. Restarts would hide the leaks of the others. */
export const VICTIM = "n3";

const STANDBY_MS = 15_000;
const SUBSCRIPTION_MS = 5_000;
/** Long enough for the socket's buffer to fill. */
const DEAFNESS_MS = 120_000;

const QUERIES = [
  "status",
  "status --json",
  "resource why web",
  "events --since 5min",
  "cib history",
  "what-if",
  "availability",
  "fencing",
  "config export",
  "resource logs web",
  "incident",
];

export interface Activity {
  readonly name: string;
  /** The mean pause after it. */
  readonly pauseMs: number;
  run(): Promise<unknown>;
}

/** Returns the directory for `agentFolders`. */
export function installOcfAgent(directory: string): string {
  const agents = join(directory, "ocf/resource.d");
  mkdirSync(join(agents, "lab"), { recursive: true });
  copyFileSync(join(import.meta.dirname, "marker.sh"), join(agents, "lab/marker"));
  return agents;
}

export class Activities {
  readonly tenants: Tenants;
  readonly #site: Site;
  readonly #random: Random;
  readonly #entries: readonly ClusterNode[];
  readonly #machines: readonly Container[];
  readonly #markers: string;
  readonly #plugin: string;

  constructor(site: Site, random: Random) {
    const { cluster, remotes } = site;
    this.#site = site;
    this.#random = random;
    this.#entries = cluster.nodes.filter(({ name }) => name !== VICTIM);
    this.#machines = [...cluster.machines, ...remotes.machines];
    this.#markers = join(cluster.directory, "markers");
    this.#plugin = join(cluster.directory, "tenant.ts");

    const nodes = this.#machines.map(({ node }) => node);
    this.tenants = new Tenants({
      entries: this.#entries,
      nodes,
      markers: this.#markers,
      random: random.fork("tenants"),
    });
  }

  async prepare(): Promise<void> {
    mkdirSync(this.#markers);
    await this.#installPlugin("add");
    await this.#systole(`secret set ${PASSWORD} <<<${randomUUID()}`);
  }

  /** Has the members load the code that a rare query would otherwise load in the judged time. */
  async askEverything(): Promise<void> {
    for (const member of this.#entries)
      for (const query of QUERIES) await this.#site.cluster.attempt(member, `systole ${query}`);
  }

  /** Each is repeated independently of the others. */
  all(): Activity[] {
    const { tenants } = this;
    return [
      { name: "resources", pauseMs: 3_000, run: () => tenants.replaceResource() },
      { name: "transient attributes", pauseMs: 3_000, run: () => tenants.replaceTransientAttribute() },
      { name: "permanent attributes", pauseMs: 1_000, run: () => tenants.replacePermanentAttribute() },
      { name: "subscribers", pauseMs: 1_000, run: () => this.#subscribe() },
      { name: "subscribers that never read", pauseMs: 1_000, run: () => this.#subscribeWithoutReading() },
      { name: "queries", pauseMs: 15_000, run: () => this.#systole(this.#random.pick(QUERIES)) },
      { name: "failed services", pauseMs: 10_000, run: async () => this.#failService() },
      { name: "killed sandboxes", pauseMs: 45_000, run: () => this.#killSandbox() },
      { name: "cleanups", pauseMs: 60_000, run: () => this.#systole("resource cleanup") },
      { name: "moves", pauseMs: 60_000, run: () => this.#move() },
      { name: "secrets", pauseMs: 60_000, run: () => this.#useSecret() },
      { name: "plugin updates", pauseMs: 120_000, run: () => this.#installPlugin("update") },
      { name: "standbys and fenced failures", pauseMs: 90_000, run: () => this.#standbyThenFailure() },
    ];
  }

  #systole(words: string): Promise<string> {
    return this.#site.cluster.sh(this.#random.pick(this.#entries), `systole ${words}`);
  }

  async #installPlugin(verb: "add" | "update"): Promise<void> {
    const source = readFileSync(join(import.meta.dirname, "tenant-agent.ts"), "utf8");
    writeFileSync(this.#plugin, source.replace("Version 0", this.tenants.newName("Version")));
    await this.#systole(`plugin ${verb} ${this.#plugin} --yes`);
  }

  async #subscribe(): Promise<void> {
    const client = await connectApi(this.#random.pick(this.#entries).socketPath, { timeoutMs: WAIT_MS });
    try {
      await client.subscribe(10, () => {});
      await wait(SUBSCRIPTION_MS);
    } finally {
      client.close();
    }
  }

  async #subscribeWithoutReading(): Promise<void> {
    const socket = connect(this.#random.pick(this.#entries).socketPath).pause();
    // The node may disconnect it.
    socket.on("error", () => {});
    socket.write(`${JSON.stringify({ id: 1, method: "subscribe", params: { recent: 500 } })}\n`);
    await wait(DEAFNESS_MS);
    socket.destroy();
  }

  /** Ends a daemon of a tenant, and removes a file of the OCF agent. */
  #failService(): void {
    this.#killOne(this.#machines, /^sleep$/);

    const running = readdirSync(this.#markers).filter((file) =>
      this.tenants.resources.includes(file.split(".")[0] ?? ""),
    );
    if (running.length > 0) rmSync(join(this.#markers, this.#random.pick(running)), { force: true });
  }

  /** Spares those of the first node, so that their own leaks show. */
  async #killSandbox(): Promise<void> {
    const kill = () => this.#killOne(this.#machines.slice(1), SANDBOX);
    await eventually(kill, "a sandbox runs");
  }

  /** Returns false if no process matches. */
  #killOne(machines: readonly Container[], command: RegExp): boolean {
    const pids = machines
      .flatMap(({ daemonPid }) => (daemonPid === undefined ? [] : descendantsOf(daemonPid)))
      .filter((pid) => command.test(commandOf(pid)));
    if (pids.length > 0) this.#site.faults.killOne(pids, this.#random.fraction());
    return pids.length > 0;
  }

  async #move(): Promise<void> {
    const resource = this.#random.pick(["web", "mail", "store"]);
    await this.#systole(`resource move ${resource} --no-wait --yes`);
    await wait(STANDBY_MS);
    await this.#systole(`resource clear ${resource} --yes`);
  }

  async #useSecret(): Promise<void> {
    const name = this.tenants.newName("token");
    await this.#systole(`secret set ${name} <<<${randomUUID()}`);
    await this.#systole(`secret set ${PASSWORD} <<<${randomUUID()}`);
    await this.#systole(`secret delete ${name}`);
  }

  /** One after the other, because a recovery is complete only without a standby. */
  async #standbyThenFailure(): Promise<void> {
    const { cluster, power } = this.#site;
    const { node } = this.#random.pick(this.#machines);
    await this.#systole(`standby ${node.name} --yes`);
    await wait(STANDBY_MS);
    await this.#systole(`online ${node.name} --yes`);

    const victim = cluster.machine(cluster.node(VICTIM));
    const { daemonPid } = victim;
    await this.#random.pick([() => victim.freeze(), () => power.cut(victim)])();
    // Only a fence reboots it.
    await eventually(() => (victim.daemonPid ?? daemonPid) !== daemonPid, `${VICTIM} is fenced`);
    await this.#site.waitForRecovery();
  }
}
