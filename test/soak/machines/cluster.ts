// Two guests as a cluster, and a third as its NFS server. Commands run on this machine and reach a node's socket
// through ssh: in a guest, each takes ten seconds or more.

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { statusOfReport } from "../../../runtime/advice/status/status-of-report.ts";
import { connectApi } from "../../../runtime/client/connection.ts";
import type { ClusterStatus, ResourceStatus } from "../../../runtime/model/status/schema.ts";
import { PROGRAM } from "../../lab/cluster.ts";
import { execute, Guest, type Lab, note, until } from "./lab.ts";

/** A node's main thread may be silent for this long (NODE_LIMITS). */
const STATUS_TIMEOUT_MS = 60_000;
/** An emulated node may take longer to greet a command, which has then sent nothing. */
const NO_GREETING = "did not answer within 5000 ms";
const CONNECT_ATTEMPTS = 5;

/** Where the group `site` runs, and where it does not. */
export interface Placement {
  readonly active: Guest;
  readonly passive: Guest;
}

export function primitives(resources: readonly ResourceStatus[]): ResourceStatus[] {
  return resources.flatMap((resource) => (resource.kind === "primitive" ? [resource] : primitives(resource.members)));
}

export class Cluster {
  readonly lab: Lab;
  readonly nodes: readonly [Guest, Guest];
  readonly server: Guest;

  constructor(lab: Lab) {
    this.lab = lab;
    this.nodes = [new Guest(lab, 1), new Guest(lab, 2)];
    this.server = new Guest(lab, 3);
  }

  onBoth<T>(work: (node: Guest) => Promise<T>): Promise<T[]> {
    return Promise.all(this.nodes.map(work));
  }

  async systole(...words: readonly string[]): Promise<string> {
    const args = [PROGRAM, ...words, "--socket", await this.nodes[0].controlSocket()];

    for (let attempt = 1; ; attempt += 1) {
      try {
        return await execute(process.execPath, args);
      } catch (error) {
        if (attempt === CONNECT_ATTEMPTS || !String(error).includes(NO_GREETING)) throw error;
        note(`the node was slow to accept "systole ${words[0]}"`);
      }
    }
  }

  async apply(configuration: string, ...flags: readonly string[]): Promise<void> {
    const file = join(this.lab.directory, "configuration.xml");
    writeFileSync(file, configuration);
    await this.systole("cib", "apply", file, "--yes", ...flags);
  }

  async status(node: Guest): Promise<ClusterStatus> {
    const limit = { timeoutMs: STATUS_TIMEOUT_MS };
    const client = await connectApi(await node.controlSocket(), limit);
    try {
      return statusOfReport(await client.call("status", {}, limit));
    } finally {
      client.close();
    }
  }

  /** Waits until both nodes are online and can be fenced, all services run, and nothing is pending. */
  settled(): Promise<Placement> {
    return until("the cluster has settled", async () => {
      const { nodes, resources, transition, fencing } = await this.status(this.nodes[0]);
      const isReady = nodes.every(({ state, unfenceable }) => state === "online" && !(fencing.enabled && unfenceable));
      const site = primitives(resources.filter(({ id }) => id === "site"));
      const runsOn = ({ name }: Guest) =>
        site.length > 0 &&
        site.every(({ activities: [one, more] }) => one?.node === name && !one.pending && !one.failed && !more);
      const active = this.nodes.find(runsOn);
      const passive = this.nodes.find((node) => node !== active);
      return isReady && nodes.length === 2 && transition === undefined && active && passive && { active, passive };
    });
  }

  /** Waits until both nodes are members. */
  async formed(): Promise<void> {
    await until("both nodes are online", async () => {
      const { nodes, quorum } = await this.status(this.nodes[0]);
      return quorum.primary && nodes.filter(({ state }) => state === "online").length === 2;
    });
  }

  /**
   * Shuts down services, nodes and machines cleanly, and saves their disks. The services start again after `resume`.
   */
  async save(name: string): Promise<void> {
    await this.systole("cluster", "stop", "--start-again", "--yes");
    await this.onBoth(async (node) => {
      await node.shutDown("poweroff");
      await until(`${node.name} is off`, () => node.isOff());
    });
    await this.lab.save(name);
  }

  async resume(name: string): Promise<void> {
    await this.lab.restore(name);
    await this.boot();
  }

  async boot(): Promise<void> {
    // Sequential, because the first guest creates the network.
    await this.lab.tool(["up", "2"]);
  }
}
