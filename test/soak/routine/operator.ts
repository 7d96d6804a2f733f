// Runs one command at a time, waits until the cluster has settled, and compares what was touched with the command's
// plan. With remote nodes, a drill follows each command.

import { setTimeout as sleep } from "node:timers/promises";
import { eventually } from "../../eventually.ts";
import type { Cluster, ClusterNode } from "../../lab/cluster.ts";
import { LINKS } from "../../lab/network.ts";
import type { Journal } from "../databases/journal.ts";
import type { Workload } from "./clients.ts";
import type { Drills } from "./drills.ts";
import { POWER_LOSS } from "./power-loss.ts";
import type { RemoteHosts } from "./remote-hosts.ts";
import { identities, isInMaintenance, replicating, settled } from "./stack.ts";
import { type Observed, type Planned, unplanned } from "./verdict.ts";

/**
 * Some commands return before the coordinator has begun its transition. Anything later than this is caught by the next
 * step.
 */
const REACTION_MS = 1_000;
const KEEP_SERVICES = "systole stop --keep-services";

export class Operator {
  steps = 0;
  /** Actions that the plans have named. */
  planned = 0;
  readonly #cluster: Cluster;
  readonly #clients: readonly Workload[];
  readonly #journal: Journal;
  readonly #drills: Drills | undefined;
  /** The member that a step has stopped. */
  #stopped: ClusterNode | undefined;
  #seenEvents: number;
  #seenErrors: readonly number[];
  #identities: Promise<ReadonlyMap<string, string>>;

  constructor(cluster: Cluster, clients: readonly Workload[], journal: Journal, drills: Drills | undefined) {
    this.#drills = drills;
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

  get remotes(): RemoteHosts | undefined {
    return this.#drills?.hosts;
  }

  /** The members that own a remote node; without any, all members. */
  get owners(): readonly ClusterNode[] {
    return this.nodes.filter((node) => this.remotes?.ownedBy(node).length !== 0);
  }

  /** A command that has no `--plan`: it may touch nothing. */
  run(node: ClusterNode, command: string): Promise<void> {
    return this.#stepOn(node, command, [], () => this.#attempt(node, command));
  }

  /** A command that has `--plan`, `--yes` and `--wait`. */
  async change(node: ClusterNode, command: string): Promise<void> {
    const { actions }: { actions: readonly Planned[] } = JSON.parse(
      await this.#cluster.sh(node, `${command} --plan --json`),
    );
    this.planned += actions.length;
    await this.#stepOn(node, command, actions, () => this.#attempt(node, `${command} --yes --wait`));
  }

  /** Restarts the node with the program under test while its services keep running. */
  upgrade(node: ClusterNode): Promise<void> {
    if (this.#drills !== undefined) return this.stopAndStart(node, KEEP_SERVICES);

    return this.#stepOn(node, `${KEEP_SERVICES}, and a start`, [], async () => {
      await this.#stop(node, KEEP_SERVICES);
      this.#start(node);
    });
  }

  async stopAndStart(node: ClusterNode, command: string): Promise<void> {
    await this.#stepOn(node, command, [], () => this.#stop(node, command));
    await this.#stepOn(node, "a start", [], async () => this.#start(node));
  }

  upgradeDaemon(node: ClusterNode): Promise<void> {
    return this.#stepOn(node, "a restart of the daemon", [], async () => this.remotes?.upgrade(node));
  }

  /** Cuts a member's power, and boots it with `program` once the others serve the clients. */
  async cutPower(node: ClusterNode, program: string): Promise<void> {
    const cluster = this.#cluster;
    const plug = (isPlugged: boolean): void => {
      for (const link of LINKS.keys()) cluster.networks?.cable(node.id, link, isPlugged);
    };
    await replicating(cluster);

    const what = `${node.name} loses power`;
    this.#journal.note(what);
    plug(false);
    await cluster.powerOff(node);
    await cluster.sh(node, POWER_LOSS);
    this.#stopped = node;
    await this.#observeLoss(what, node);

    this.#journal.note(`${node.name} boots`);
    plug(true);
    this.#start(node, program);
    await cluster.together(...this.nodes);
    await replicating(cluster);
    await this.#observeLoss(what, node);
  }

  /** Moves the primary database to the member, unless it is there. */
  async promote(node: ClusterNode): Promise<void> {
    if ((await replicating(this.#cluster)) === node) return;
    await this.change(node, `systole resource move db-clone ${node.name} --promoted`);
    await this.change(node, "systole resource clear db-clone");
  }

  async step(what: string, plan: readonly Planned[], act: () => Promise<unknown>): Promise<void> {
    this.steps += 1;
    const named = plan.map(({ verb, subject }) => `${verb} ${subject}`).join(", ");
    await this.#identities;
    this.#journal.note(named === "" ? what : `${what} (plan: ${named})`);
    await act();
    await sleep(REACTION_MS);

    // The late recovery from the last drill is no effect of this step.
    const isRecovering = this.#drills?.isNodeMissing === true;
    if (isRecovering) await this.#drills?.restore();
    const observed = await this.#observe();
    if (!isRecovering) for (const finding of unplanned(plan, observed)) this.#journal.finding(`${what}: ${finding}`);
  }

  /** The drill prefers the node itself if it is remote, and otherwise those that it has owned before the step. */
  async #stepOn(
    node: ClusterNode,
    command: string,
    plan: readonly Planned[],
    act: () => Promise<unknown>,
  ): Promise<void> {
    const what = `${node.name}: ${command}`;
    const preferred = this.nodes.includes(node) ? (this.remotes?.ownedBy(node) ?? []) : [node];
    await this.step(what, plan, act);

    const drills = this.#drills;
    if (drills === undefined || drills.isNodeMissing || isInMaintenance(this.#cluster)) return;
    const victim = await drills.run(what, preferred);
    if (drills.isNodeMissing) return;
    await this.#observeLoss(`${what}, then ${victim.name} lost`, victim);
  }

  /** Services may move and clients may fail, but only the victim may be fenced. */
  async #observeLoss(what: string, victim: ClusterNode): Promise<void> {
    const { events } = await this.#observe();
    for (const { kind, node, text } of events)
      if (kind === "fence" && node !== victim.name) this.#journal.finding(`${what}: ${text}`);
  }

  /** Waits until the cluster has settled, and returns what has happened since the last call. */
  async #observe(): Promise<Observed> {
    await settled(
      this.#cluster,
      this.nodes.filter((node) => node !== this.#stopped),
    );
    await this.#served();

    const before = await this.#identities;
    this.#identities = identities(this.#cluster);
    const after = await this.#identities;
    const services = [...new Set([...before.keys(), ...after.keys()])];
    const replaced = services.filter((service) => before.get(service) !== after.get(service));

    const events = this.#cluster.watch.events.slice(this.#seenEvents);
    this.#seenEvents += events.length;

    const clients = this.#clients.map(({ name, needs, writer }, at) => ({
      name,
      needs,
      errors: writer.failed - (this.#seenErrors[at] ?? 0),
    }));
    this.#seenErrors = this.#clients.map(({ writer }) => writer.failed);
    return { events, replaced, clients };
  }

  async #stop(node: ClusterNode, command: string): Promise<void> {
    await this.#cluster.sh(node, command);
    await this.#cluster.ended(node);
    this.#stopped = node;
  }

  #start(node: ClusterNode, program?: string): void {
    this.#cluster.start(node, {}, program);
    this.#stopped = undefined;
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
