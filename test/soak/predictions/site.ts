// Builds the real cluster of a layout, with its service and a client, and causes its faults.

import assert from "node:assert/strict";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { Cluster, type ClusterNode, configuration } from "../../lab/cluster.ts";
import { overlayMachines } from "../../lab/machines/overlay.ts";
import type { Scope } from "../../scope.ts";
import { killDaemon, startDaemon } from "./daemons.ts";
import { completeFencing, DEVICES, equipMachines, hasPowerSwitch } from "./fencing.ts";
import { type Layout, QUORUM_MODES } from "./layout.ts";
import { type QuorumSetup, setUpQuorum } from "./quorum.ts";
import { ADDRESS, PID_FILE, PORT, SERVICES, type Service } from "./services.ts";

const CLIENT = join(import.meta.dirname, "../../bench/takeover-client.ts");
const REQUEST_INTERVAL_MS = 50;
/** The server leads the process group of its workers. */
const KILL_SERVER = `kill -KILL -- -$(cat ${PID_FILE})`;

export class Site {
  readonly cluster: Cluster;
  readonly service: Service;
  /** When the client was served, and when it had asked. The list grows. */
  readonly answers: { readonly epochMs: number; readonly sentEpochMs: number }[] = [];
  readonly #quorum: QuorumSetup;
  #victim: ClusterNode;
  #online: readonly ClusterNode[];

  constructor(cluster: Cluster, layout: Layout, quorum: QuorumSetup) {
    this.cluster = cluster;
    this.service = SERVICES[layout.agent];
    this.#quorum = quorum;
    this.#victim = cluster.node(`n${layout.home}`);
    this.#online = cluster.nodes;
  }

  /** Resolves when the service runs at its home, and the client has started. */
  static async build(scope: Scope, layout: Layout, detectionTimeoutMs: number): Promise<Site> {
    const { votes } = QUORUM_MODES[layout.quorum];
    const machines = overlayMachines;
    const cluster = await Cluster.create(scope, { votes, networks: true, machines, config: { detectionTimeoutMs } });
    const quorum = await setUpQuorum(scope, cluster, layout.quorum, detectionTimeoutMs);
    const site = new Site(cluster, layout, quorum);

    const fencingKeys = await equipMachines(scope, cluster, layout.fencing);
    for (const node of cluster.nodes) {
      cluster.configure(node, { ...quorum.config, ...fencingKeys(node) });
      await cluster.sh(node, site.service.installation);
    }
    await cluster.startAll();

    await site.#configure(layout);
    await site.#bringHome();
    site.#startClient(scope);
    return site;
  }

  /** The node that serves, and is lost in the end. */
  get victim(): ClusterNode {
    return this.#victim;
  }

  get standbys(): readonly ClusterNode[] {
    return this.#online.filter((node) => node !== this.#victim);
  }

  /** The standby that runs the commands. */
  get witness(): ClusterNode {
    const [first] = this.standbys;
    assert.ok(first);
    return first;
  }

  /** Waits until the cluster has settled. A database may have another primary by then. */
  async settle(): Promise<void> {
    this.#victim = await this.service.locate(this.cluster, this.witness, this.#online.length);
  }

  async crashServer(): Promise<void> {
    await this.cluster.sh(this.#victim, KILL_SERVER);
  }

  /**
   * The node is silent and unplugged when this returns. The search for its other processes may outlast a failover, so
   * nobody waits for it.
   */
  cutPower(node: ClusterNode): void {
    this.#quorum.corosync?.get(node)?.kill("SIGKILL");
    this.cluster.signal(node, "SIGKILL");
    this.#online = this.#online.filter((one) => one !== node);
    void this.cluster.powerOff(node);
    // The search can miss a server that has overwritten its environment, once its node is dead.
    void this.cluster.attempt(node, KILL_SERVER);
  }

  async killVoter(): Promise<void> {
    assert.ok(this.#quorum.voter);
    await killDaemon(this.#quorum.voter);
  }

  /** Loses one that the cluster can spare, and resolves when it has dealt with that. */
  async loseStandby(): Promise<void> {
    const votesOf = ({ id }: ClusterNode) => this.cluster.votes[id - 1];
    const lost = this.standbys.findLast((node) => votesOf(node) === 1);
    assert.ok(lost);

    this.cutPower(lost);
    await this.cluster.together(...this.#online);
    await this.settle();
  }

  async #configure({ fencing, quorum }: Layout): Promise<void> {
    const { cluster, service, victim, witness } = this;
    const contents = {
      ...(!hasPowerSwitch(fencing) && { fencing: "" }),
      options: { "stonith-enabled": `${fencing !== "disabled"}`, "placement-strategy": "utilization" },
      capacity: { memory: "4" },
      resources: `${DEVICES[fencing]}${service.resources(cluster)}`,
      constraints: service.constraints(victim),
    };
    await cluster.give(witness, configuration(cluster, contents));

    await completeFencing(cluster, witness, fencing);
    if (quorum === "arbiter")
      await cluster.until("the arbiter has a vote", () => cluster.status(witness)?.quorum?.arbiter?.votes || undefined);
  }

  async #bringHome(): Promise<void> {
    const { cluster, service, victim: home } = this;
    await this.settle();
    if (this.#victim === home) return;

    await cluster.sh(home, service.move(home));
    await this.settle();
    assert.equal(this.#victim, home);
  }

  #startClient(scope: Scope): void {
    const words = [ADDRESS, `${PORT}`, `${REQUEST_INTERVAL_MS}`, this.service.protocol];
    const client = startDaemon(scope, this.cluster, "client", [process.execPath, "--import", "tsx", CLIENT, ...words]);
    createInterface(client.stdout).on("line", (line) => {
      const [epochMs = 0, , sentEpochMs = 0] = line.split(" ").map(Number);
      this.answers.push({ epochMs, sentEpochMs });
    });
  }
}
