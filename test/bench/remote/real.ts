// Adds real remote nodes to a cluster in steps, each in its own network namespace, and measures the idle cluster after
// each step. Then the first node hangs.

import { setTimeout as wait } from "node:timers/promises";
import { change } from "../../../runtime/cli/demo/operator.ts";
import { connectApi } from "../../../runtime/client/connection.ts";
import { parseXml } from "../../../runtime/formats/xml.ts";
import type { CibEdit } from "../../../runtime/kernel/messages.ts";
import { CONSTRAINTS, RESOURCES } from "../../../runtime/model/cib/sections.ts";
import type { ClusterEvent } from "../../../runtime/services/messages.ts";
import { type EventPattern, hasFields } from "../../events.ts";
import { eventually } from "../../eventually.ts";
import { type Cluster, type ClusterNode, configuration, dummy, pairs } from "../../lab/cluster.ts";
import { RemoteNodes } from "../../lab/remote-nodes.ts";
import { median } from "../figures.ts";
import { cpuTimeMs, residentMebibytes, sentBytes } from "../processes.ts";
import { type Member, raisePriority, withCluster } from "../with-cluster.ts";

/** A connection has these as `systole remote add` creates it. */
const MONITOR = { interval: "10s", timeout: "5s" };
const DEFAULTS = `<rsc_defaults><meta_attributes id="defaults">${pairs("defaults", { "resource-stickiness": "1" })}</meta_attributes></rsc_defaults>`;
/** Dozens of daemons start on the same cores as the members. */
const CONFIG = { detectionTimeoutMs: 5_000, heartbeatIntervalMs: 200, persistTimeoutMs: 30_000 };
/** Runs on the first remote node, or else on the second. */
const MOVING = "moving";
const JOINS_AT_ONCE = 3;
/** The members prepare for a failover once the cluster has been quiet for two seconds. */
const SETTLE_MS = 4_000;

/**
 * `epochMs` is the beginning of the coordinator's step, and `receivedMs` is after its end. A plan may lie between them.
 */
type ReceivedEvent = ClusterEvent & { readonly receivedMs: number };

const sum = (values: readonly number[]): number => values.reduce((total, value) => total + value, 0);

/** A service is probed only on its nodes. Otherwise the status would grow with the square of the nodes. */
function location(resource: string, node: string, score: string): string {
  return `<rsc_location id="${resource}-on-${node}" rsc="${resource}" node="${node}" score="${score}" resource-discovery="exclusive"/>`;
}

class GrowingCluster {
  readonly #remotes: RemoteNodes;
  readonly #members: readonly Member[];
  readonly #coordinator: Member;
  readonly #events: ReceivedEvent[] = [];
  readonly #daemonPids: number[] = [];

  constructor(remotes: RemoteNodes, members: readonly [Member, ...Member[]]) {
    this.#remotes = remotes;
    this.#members = members;
    [this.#coordinator] = members;
  }

  async begin(cluster: Cluster): Promise<void> {
    const { client } = this.#coordinator;
    await client.subscribe(
      0,
      (push) => void (push.push === "event" && this.#events.push({ ...push.event, receivedMs: Date.now() })),
    );
    const element = parseXml(configuration(cluster, { resources: "" }));
    await change(client, [{ edit: "replace-configuration", element }], "add the fence device");
    const parent = [{ name: "configuration" }];
    await change(client, [{ edit: "put", parent, element: parseXml(DEFAULTS) }], "set the stickiness");
  }

  async growTo(size: number): Promise<void> {
    const added = this.#remotes.nodes.slice(this.#daemonPids.length, size);
    const connections = parseXml(`<resources>${this.#remotes.connections(MONITOR)}</resources>`).children;
    const edits = connections
      .slice(this.#daemonPids.length, size)
      .map((element): CibEdit => ({ edit: "put", parent: RESOURCES, element }));
    await change(this.#coordinator.client, edits, "add connections");

    const waiting = added.values();
    const joinRest = async (): Promise<void> => {
      for (const node of waiting) await this.#join(node);
    };
    await Promise.all(Array.from({ length: JOINS_AT_ONCE }, joinRest));

    const services = added.map(({ name }) => ({ id: `service-${name}`, name }));
    await this.#add(
      services.map(({ id }) => dummy(id, "10s")),
      services.map(({ id, name }) => location(id, name, "INFINITY")),
    );
    for (const { id, name } of services) await this.#event(0, { code: "start-done", resource: id, node: name });
  }

  async measureIdle(seconds: number): Promise<string> {
    const memberPids = this.#members.map(({ client }) => client.hello.pid);
    const sample = () => ({
      bytes: sum([...memberPids, ...this.#daemonPids].map(sentBytes)),
      membersMs: sum(memberPids.map(cpuTimeMs)),
      daemonsMs: sum(this.#daemonPids.map(cpuTimeMs)),
    });
    await wait(SETTLE_MS);
    const before = sample();
    await wait(seconds * 1_000);
    const after = sample();

    const rate = (name: keyof typeof before): number => (after[name] - before[name]) / seconds;
    const daemonsMiB = this.#daemonPids.map(residentMebibytes);
    return [
      `all nodes send ${(rate("bytes") / 1e3).toFixed(1)} kB/s`,
      `a member has ${(sum(memberPids.map(residentMebibytes)) / memberPids.length).toFixed(0)} MiB and takes ${(rate("membersMs") / memberPids.length).toFixed(1)} ms/s`,
      `a daemon has ${median(daemonsMiB).toFixed(0)} MiB (at most ${Math.max(...daemonsMiB).toFixed(0)}) and takes ${(rate("daemonsMs") / daemonsMiB.length).toFixed(1)} ms/s`,
    ].join("; ");
  }

  async measureFailovers(runs: number): Promise<string> {
    const [first, second] = this.#remotes.nodes;
    if (first === undefined || second === undefined) throw new Error("Two remote nodes are needed.");
    await this.#add(
      [dummy(MOVING, "10s")],
      [location(MOVING, first.name, "200"), location(MOVING, second.name, "100")],
    );
    await this.#event(0, { code: "start-done", resource: MOVING, node: first.name });

    raisePriority();
    const results: Record<string, number>[] = [];
    while (results.length < runs) results.push(await this.#failOver(first, second));
    const figures = Object.keys(results[0] ?? {}).map((name) => {
      const values = results.map((result) => result[name] ?? Number.NaN);
      return `${name} ${median(values)} (${Math.min(...values)} to ${Math.max(...values)})`;
    });
    return figures.join(", ");
  }

  /** Returns the milliseconds of each step, once the service is back on its first node. */
  async #failOver(lost: ClusterNode, next: ClusterNode): Promise<Record<string, number>> {
    await wait(SETTLE_MS);
    const since = this.#events.length;
    await this.#remotes.machine(lost).freeze();
    const frozenMs = Date.now();

    const { receivedMs: startedMs } = await this.#event(since, {
      code: "start-done",
      resource: MOVING,
      node: next.name,
    });
    const { epochMs: lostMs } = await this.#event(since, { code: "remote-lost", node: lost.name });
    const { receivedMs: fencingMs } = await this.#event(since, { code: "fence-begins", node: lost.name });
    const { epochMs: fencedMs } = await this.#event(since, { code: "fenced", node: lost.name });

    await this.#remotes.start(lost);
    await this.#event(since, { code: "start-done", resource: MOVING, node: lost.name });
    return {
      detection: lostMs - frozenMs,
      plan: fencingMs - lostMs,
      fence: fencedMs - fencingMs,
      start: startedMs - fencedMs,
      "beyond detection and fence": fencingMs - lostMs + startedMs - fencedMs,
    };
  }

  async #join(node: ClusterNode): Promise<void> {
    await this.#remotes.start(node);
    await this.#remotes.join(node, this.#coordinator.node);
    const tools = await connectApi(node.socketPath);
    this.#daemonPids.push(tools.hello.pid);
    tools.close();
  }

  async #add(resources: readonly string[], constraints: readonly string[]): Promise<void> {
    const edits = [
      ...resources.map((text): CibEdit => ({ edit: "put", parent: RESOURCES, element: parseXml(text) })),
      ...constraints.map((text): CibEdit => ({ edit: "put", parent: CONSTRAINTS, element: parseXml(text) })),
    ];
    await change(this.#coordinator.client, edits, "add services");
  }

  #event(since: number, pattern: EventPattern): Promise<ReceivedEvent> {
    const find = () => this.#events.slice(since).find((event) => hasFields(event, pattern));
    return eventually(find, JSON.stringify(pattern), { state: () => this.#events.slice(-20).map(({ text }) => text) });
  }
}

/** `sizes` ascend. */
export function benchRealNodes(sizes: readonly number[], idleSeconds: number, runs: number): Promise<void> {
  const count = Math.max(...sizes);
  return withCluster({ networks: true, config: CONFIG }, async (cluster, members) => {
    const growing = new GrowingCluster(await RemoteNodes.create(cluster, { count }), members);
    await growing.begin(cluster);
    for (const size of sizes) {
      await growing.growTo(size);
      process.stdout.write(`${size} remote nodes, idle: ${await growing.measureIdle(idleSeconds)}\n`);
    }
    process.stdout.write(`failover among ${count} remote nodes, in ms: ${await growing.measureFailovers(runs)}\n`);
  });
}
