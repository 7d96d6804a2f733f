// Kills a remote node, times the failover of its services, and brings the node back.

import type { Random } from "../../../runtime/sim/random.ts";
import type { EventPattern } from "../../events.ts";
import { hasFields } from "../../events.ts";
import { eventually } from "../../eventually.ts";
import type { Cluster, ClusterNode } from "../../lab/cluster.ts";
import type { Journal } from "../databases/journal.ts";
import type { Workload } from "./clients.ts";
import { type Failover, formatFailovers, lateness } from "./failovers.ts";
import { DETECTION_MS, type RemoteHosts, residentOf } from "./remote-hosts.ts";
import { identities, isComplete } from "./stack.ts";

/** After this time, a service counts as never back. */
const PATIENCE_MS = { resident: 20_000, client: 60_000 } as const;
/** For the boot, and the rewind of a former primary. */
const RETURN_MS = 90_000;

export class Drills {
  readonly hosts: RemoteHosts;
  /** A killed node is not back in service. The next step may end what prevents that. */
  isNodeMissing = false;
  readonly #cluster: Cluster;
  readonly #clients: readonly Workload[];
  readonly #journal: Journal;
  readonly #random: Random;
  readonly #failovers: Failover[] = [];

  constructor(cluster: Cluster, hosts: RemoteHosts, clients: readonly Workload[], journal: Journal, random: Random) {
    this.hosts = hosts;
    this.#cluster = cluster;
    this.#clients = clients;
    this.#journal = journal;
    this.#random = random;
  }

  get table(): string {
    return formatFailovers(this.#failovers);
  }

  /** Kills one of the preferred nodes, or any if there is none, and returns it. */
  async run(step: string, preferred: readonly ClusterNode[]): Promise<ClusterNode> {
    // A standby needs a monitor to qualify again after maintenance.
    await this.restore();

    const victim = this.#random.pick(preferred.length > 0 ? preferred : this.hosts.nodes);
    this.#journal.note(`${victim.name} loses power`);
    const failover = { step, victim: victim.name, detectionMs: DETECTION_MS, ...(await this.#kill(victim)) };
    this.#failovers.push(failover);
    for (const text of lateness(failover)) this.#journal.finding(`${step}, then ${victim.name} lost: ${text}`);

    this.isNodeMissing = true;
    if (Number.isFinite(failover.residentMs)) await this.restore();
    return victim;
  }

  async restore(): Promise<void> {
    const isBack = async () => {
      await this.hosts.boot();
      if (!isComplete(this.#cluster)) return false;

      const running = await identities(this.#cluster);
      return this.hosts.nodes.every((node) => running.has(residentOf(node)));
    };
    this.isNodeMissing = !(await eventually(isBack, "all is back", { timeoutMs: RETURN_MS }).catch(() => false));
    if (this.isNodeMissing) this.#journal.finding(`the stack is not complete after kill ${this.#failovers.length}`);
  }

  async #kill(victim: ClusterNode): Promise<Pick<Failover, "fenceMs" | "residentMs" | "clientsMs">> {
    const { watch } = this.#cluster;
    const before = await identities(this.#cluster);
    const seen = watch.events.length;
    const killedMs = performance.now();
    const find = (pattern: EventPattern) => watch.events.slice(seen).find((event) => hasFields(event, pattern));
    const timeOf = async (pattern: EventPattern, timeoutMs: number) => {
      const found = await watch.waitFor(() => find(pattern), timeoutMs);
      return found === undefined ? Number.POSITIVE_INFINITY : performance.now() - killedMs;
    };

    // A connection to the dead machine would hang until the client's timeout.
    const reconnect = ({ needs, session }: Workload) =>
      timeOf({ code: "start-done", resource: needs.at(-1) ?? "" }, PATIENCE_MS.client).then((atMs) => {
        if (Number.isFinite(atMs)) session.close();
      });
    const isHit = (service: string) => before.get(service)?.startsWith(`${victim.name}:`) === true;
    const moving = this.#clients.filter(({ needs }) => isHit("db-ip") || isHit(needs.at(-1) ?? ""));
    const reconnected = Promise.all(moving.map(reconnect));

    const started = timeOf({ code: "start-done", resource: residentOf(victim) }, PATIENCE_MS.resident);
    const [residentMs] = await Promise.all([started, this.hosts.kill(victim)]);
    const fenceMs = find({ code: "fenced", node: victim.name })?.durationMs ?? 0;
    if (!Number.isFinite(residentMs)) return { fenceMs, residentMs, clientsMs: {} };

    await reconnected;
    const clientsMs = Object.fromEntries(await Promise.all(this.#clients.map((client) => outageOf(client, killedMs))));
    const isRunning = (await identities(this.#cluster)).has(residentOf(victim));
    return { fenceMs, residentMs: isRunning ? residentMs : Number.POSITIVE_INFINITY, clientsMs };
  }
}

async function outageOf({ name, writer }: Workload, sinceMs: number): Promise<[string, number]> {
  const nowMs = performance.now();
  const isServed = () => (writer.acknowledged.at(-1)?.atMs ?? 0) > nowMs;
  const isBack = await eventually(isServed, name, { timeoutMs: PATIENCE_MS.client }).catch(() => false);
  return [name, isBack ? writer.longestGapMs(sinceMs) : Number.POSITIVE_INFINITY];
}
