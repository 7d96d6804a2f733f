// The workload of the footprint benchmark under the shipped unit, where a node keeps its services in control groups.

import assert from "node:assert/strict";
import { basename, dirname } from "node:path";
import type { ClusterStatus } from "../../runtime/model/status/schema.ts";
import { eventually } from "../eventually.ts";
import { Cluster, PROGRAM } from "../lab/cluster.ts";
import { type SystemdMachine, systemdMachines } from "../lab/machines/systemd.ts";
import { LINKS } from "../lab/network.ts";
import type { Scope } from "../scope.ts";
import {
  ADDRESS,
  DEFAULT_DETECTION_MS,
  FOREIGN_PROGRAMS,
  machineName,
  PREPARATION,
  RESOURCE_COUNT,
  workload,
} from "./footprint-site.ts";
import type { Machine } from "./footprint-usage.ts";

/** A cluster of three nodes that runs the workload, with one link as in `Site`. */
export class SystemdSite {
  readonly manager = "systole";
  /** The coordinator. */
  readonly activeNode: string;
  readonly #cluster: Cluster<SystemdMachine>;

  private constructor(cluster: Cluster<SystemdMachine>, activeNode: string) {
    this.activeNode = activeNode;
    this.#cluster = cluster;
  }

  static async start(scope: Scope, detectionTimeoutMs = DEFAULT_DETECTION_MS): Promise<SystemdSite> {
    const options = { networks: true, machines: systemdMachines(), config: { detectionTimeoutMs } };
    const cluster = await Cluster.create(scope, options);
    const nodes = cluster.nodes.map(({ id, name }) => ({
      id,
      name,
      links: [{ address: `${LINKS[0]}${id}`, port: cluster.port }],
    }));

    for (const node of cluster.nodes) {
      cluster.configure(node, { nodes });
      cluster.networks?.addServiceLink(node.id);
      // `--node` has put its directory first on the PATH.
      cluster.machine(node).start(["env", "node", PROGRAM, "node", node.configPath], { TMPDIR: cluster.directory });
    }
    await cluster.together(...cluster.nodes);
    for (const node of cluster.nodes) await cluster.sh(node, PREPARATION);

    const activeNode = await cluster.until("a coordinator", () => cluster.status(cluster.node("n1"))?.coordinator);
    await cluster.give(cluster.node(activeNode), `<configuration>${workload("systole", activeNode)}</configuration>`);
    // It would poll the nodes during the measurement.
    cluster.watch.close();
    return new SystemdSite(cluster, activeNode);
  }

  async served(): Promise<void> {
    await eventually(() => this.verify().then(() => true), "systole runs the site");
  }

  /** Asserts that the cluster is healthy. */
  async verify(): Promise<void> {
    const node = this.#cluster.node(this.activeNode);
    await this.#cluster.sh(node, `curl -sS --max-time 10 http://${ADDRESS}/`);

    const status: ClusterStatus = JSON.parse(await this.#cluster.sh(node, "systole status --json"));
    assert.deepEqual(
      status.nodes.map(({ name, state, running }) => [name, state, running]),
      this.#cluster.nodes.map(({ name }) => [name, "online", name === node.name ? RESOURCE_COUNT : 0]),
    );
    assert.deepEqual(status.failedOperations, []);
    assert.equal(status.coordinator, node.name);
  }

  machines(): readonly Machine[] {
    return this.#cluster.machines.map((machine) => ({
      name: machineName(this.manager, machine.node.name),
      initPid: Number(basename(dirname(machine.pathOf("")))),
      foreignPrograms: FOREIGN_PROGRAMS,
    }));
  }
}
