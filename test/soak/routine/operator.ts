// Runs one command at a time, waits until the cluster has settled, and compares what was touched with the command's
// plan.

import { setTimeout as sleep } from "node:timers/promises";
import { eventually } from "../../eventually.ts";
import type { Cluster, ClusterNode } from "../../lab/cluster.ts";
import type { Journal } from "../databases/journal.ts";
import type { Workload } from "./clients.ts";
import { identities, settled } from "./stack.ts";
import { type Planned, unplanned } from "./verdict.ts";

/**
 * Some commands return before the coordinator has begun its transition. Anything later than this is caught by the next
 * step.
 */
const REACTION_MS = 1_000;

export class Operator {
  steps = 0;
  /** Actions that the plans have named. */
  planned = 0;
  readonly #cluster: Cluster;
  readonly #clients: readonly Workload[];
  readonly #journal: Journal;
  #seenEvents: number;
  #seenErrors: readonly number[];
  #identities: Promise<ReadonlyMap<string, string>>;

  constructor(cluster: Cluster, clients: readonly Workload[], journal: Journal) {
    this.#cluster = cluster;
    this.#clients = clients;
    this.#journal = journal;
    this.#seenEvents = cluster.watch.events.length;
    this.#seenErrors = clients.map(() => 0);
    this.#identities = identities(cluster);
  }

  get nodes(): readonly ClusterNode[] {
    return this.#cluster.nodes;
  }

  /** A command that has no `--plan`: it may touch nothing. */
  run(node: ClusterNode, command: string): Promise<void> {
    return this.step(`${node.name}: ${command}`, [], () => this.#attempt(node, command));
  }

  /** A command that has `--plan`, `--yes` and `--wait`. */
  async change(node: ClusterNode, command: string): Promise<void> {
    const { actions }: { actions: readonly Planned[] } = JSON.parse(
      await this.#cluster.sh(node, `${command} --plan --json`),
    );
    this.planned += actions.length;
    await this.step(`${node.name}: ${command}`, actions, () => this.#attempt(node, `${command} --yes --wait`));
  }

  /** Restarts the node with the program under test while its services keep running. */
  upgrade(node: ClusterNode): Promise<void> {
    const cluster = this.#cluster;
    return this.step(`${node.name}: systole stop --keep-services, and a start`, [], async () => {
      await cluster.sh(node, "systole stop --keep-services");
      await cluster.ended(node);
      cluster.start(node);
    });
  }

  async step(what: string, plan: readonly Planned[], act: () => Promise<unknown>): Promise<void> {
    const before = await this.#identities;
    this.steps += 1;
    const named = plan.map(({ verb, subject }) => `${verb} ${subject}`).join(", ");
    this.#journal.note(named === "" ? what : `${what} (plan: ${named})`);
    await act();
    await sleep(REACTION_MS);
    await settled(this.#cluster);
    await this.#served();
    this.#identities = identities(this.#cluster);
    const after = await this.#identities;
    const events = this.#cluster.watch.events.slice(this.#seenEvents);
    this.#seenEvents += events.length;
    const services = [...new Set([...before.keys(), ...after.keys()])];
    const replaced = services.filter((service) => before.get(service) !== after.get(service));
    const clients = this.#clients.map(({ name, needs, writer }, at) => ({
      name,
      needs,
      errors: writer.failed - (this.#seenErrors[at] ?? 0),
    }));
    this.#seenErrors = this.#clients.map(({ writer }) => writer.failed);
    for (const finding of unplanned(plan, { events, replaced, clients })) this.#journal.finding(`${what}: ${finding}`);
  }

  async #attempt(node: ClusterNode, command: string): Promise<void> {
    const { code, out, err } = await this.#cluster.attempt(node, command);
    if (code !== 0) this.#journal.finding(`${node.name}: ${command}: exit code ${code}: ${out}${err}`);
  }

  /** Waits for a success of each client, so that no error of this step is counted for the next. */
  async #served(): Promise<void> {
    const sinceMs = performance.now();
    for (const { name, writer } of this.#clients)
      await eventually(() => (writer.acknowledged.at(-1)?.atMs ?? 0) > sinceMs, `${name} succeed`);
  }
}
