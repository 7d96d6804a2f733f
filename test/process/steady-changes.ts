// Background writer that keeps changing the configuration through each node in turn, whatever happens to the nodes.

import assert from "node:assert/strict";
import { change } from "../../runtime/cli/demo/operator.ts";
import { childrenNamed, type Element } from "../../runtime/kernel/cib/element.ts";
import { eventually } from "../eventually.ts";
import { Client } from "../lab/client.ts";
import type { Cluster, ClusterNode } from "../lab/cluster.ts";

/** Minimum interval between changes, because the nodes share their machine. */
const PAUSE_MS = 400;
const NAME = "steady-count";
const OPTIONS = [{ name: "configuration" }, { name: "crm_config" }, { name: "cluster_property_set", id: "options" }];

function put(cluster: Cluster, { name }: ClusterNode, count: number): Promise<void> | undefined {
  const client = cluster.watch.client(name);
  const element: Element = { name: "nvpair", attributes: { id: NAME, name: NAME, value: `${count}` }, children: [] };
  return client && change(client, [{ edit: "put", parent: OPTIONS, element }], "count");
}

function valueIn(element: Element): string | undefined {
  const own = childrenNamed(element, "nvpair").find(({ attributes }) => attributes["id"] === NAME);
  return own?.attributes["value"] ?? element.children.map(valueIn).find((value) => value !== undefined);
}

/** Makes changes until `stop` is called, and counts the acknowledgements per node. */
export class SteadyChanges {
  readonly #cluster: Cluster;
  readonly #client: Client;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
    const request = async (number: number): Promise<string | undefined> => {
      const node = cluster.nodes[number % cluster.nodes.length];
      assert.ok(node);
      // An exiting node or a partition without quorum refuses the change.
      return await put(cluster, node, number)?.then(
        () => node.name,
        () => undefined,
      );
    };
    this.#client = new Client([{ request }], { pauseMs: PAUSE_MS });
  }

  acknowledgedBy({ name }: ClusterNode): number {
    return this.#client.acknowledged.filter(({ answer }) => answer === name).length;
  }

  /** Waits for more changes to succeed through each of these nodes. */
  async goesOn(...nodes: readonly ClusterNode[]): Promise<void> {
    const before = nodes.map((node) => this.acknowledgedBy(node));
    const isOn = (): boolean => nodes.every((node, at) => this.acknowledgedBy(node) > (before[at] ?? 0));
    await this.#cluster.until("changes go through each node", () => isOn() || undefined);
  }

  /** Makes a last change, which all nodes must have. */
  async stop(): Promise<void> {
    await this.#client.stop();
    const [first] = this.#cluster.nodes;
    assert.ok(first);
    const last = this.#client.sent + 1;
    await put(this.#cluster, first, last);

    // The change is on every disk now, but another node shows it only when it has learnt of the commit.
    for (const node of this.#cluster.nodes) {
      await eventually(async () => {
        const { element } = await this.#cluster.client(node).call("cib-query", { section: "configuration" });
        assert.equal(valueIn(element), `${last}`);
        return true;
      }, `${node.name} has the last change`);
    }
  }
}
