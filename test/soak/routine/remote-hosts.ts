// The remote nodes of the routine campaign: added as the manual describes, killed, booted and upgraded.

import { ownerOf } from "../../../runtime/services/remote/node-state.ts";
import { type Cluster, type ClusterNode, PROGRAM } from "../../lab/cluster.ts";
import { overlayMachines } from "../../lab/machines/overlay.ts";
import { RemoteNodes } from "../../lab/remote-nodes.ts";
import { POWER_LOSS } from "./power-loss.ts";

/** What `remote add` sets. */
export const DETECTION_MS = 5_000;

/** The service that runs on this node whenever it can. It starts at once, so it shows the cluster's share of a failover. */
export function residentOf({ name }: ClusterNode): string {
  return `resident-${name}`;
}

export class RemoteHosts {
  readonly nodes: readonly ClusterNode[];
  readonly #cluster: Cluster;
  readonly #remotes: RemoteNodes;
  readonly #programs: Map<ClusterNode, string>;

  private constructor(cluster: Cluster, remotes: RemoteNodes, program: string) {
    this.nodes = remotes.nodes;
    this.#cluster = cluster;
    this.#remotes = remotes;
    this.#programs = new Map(remotes.nodes.map((node) => [node, program]));
  }

  static async add(cluster: Cluster, program: string): Promise<RemoteHosts> {
    const remotes = await RemoteNodes.create(cluster, { count: 3, machines: overlayMachines });
    const member = cluster.node("n1");
    // The fence device cannot power a machine on.
    await cluster.sh(member, "systole property set stonith-action off");

    for (const node of remotes.nodes) {
      await remotes.start(node, {}, program);
      const add = `systole remote add ${node.name} --address ${remotes.address(node)}:${remotes.port} --json`;
      const { token }: { token: string } = JSON.parse(await cluster.sh(member, add));
      await cluster.sh(node, `systole remote join ${token} --dir ${node.directory} --no-start`);
    }
    await remotes.online(member, ...remotes.nodes);
    return new RemoteHosts(cluster, remotes, program);
  }

  ownedBy(member: ClusterNode): ClusterNode[] {
    const cib = this.#cluster.watch.reports()[0]?.report.cib;
    return this.nodes.filter(({ name }) => cib !== undefined && ownerOf(cib, name)?.member === member.id);
  }

  /** The link goes first, so that the members notice nothing but silence. */
  async kill(node: ClusterNode): Promise<void> {
    this.#cluster.networks?.cable(node.id, 0, false);
    await this.#remotes.machine(node).powerOff();
    await this.#cluster.sh(node, POWER_LOSS);
  }

  /** Boots the machines that were killed or fenced. */
  async boot(): Promise<void> {
    for (const node of this.nodes) {
      if (this.#remotes.machine(node).isRunning) continue;

      await this.kill(node);
      this.#cluster.networks?.cable(node.id, 0, true);
      this.#remotes.powerOn(node, {}, this.#programs.get(node));
    }
  }

  /** Installs the program under test, and does what `systemctl restart systole-remote` does. */
  async upgrade(node: ClusterNode): Promise<void> {
    const machine = this.#remotes.machine(node);
    this.#programs.set(node, PROGRAM);
    machine.signal("SIGUSR2");
    await machine.ended();
    await this.#remotes.start(node);
  }
}
