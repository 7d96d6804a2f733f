// One resource of a recipe on two hosts, with a client. Its monitor runs once an hour, so only an event can trigger a
// recovery.

import assert from "node:assert/strict";
import { Client } from "../lab/client.ts";
import type { Cluster, ClusterNode } from "../lab/cluster.ts";
import type { Scope } from "../scope.ts";

/** Exit codes of `systole agent run`. */
export const EXIT = { success: 0, failure: 1, stopped: 7 } as const;

export class RecipeService {
  readonly cluster: Cluster;
  readonly #id: string;

  constructor(cluster: Cluster, id: string) {
    this.cluster = cluster;
    this.#id = id;
  }

  systole(line: string): Promise<string> {
    return this.cluster.sh(this.cluster.node("n1"), `systole ${line}`);
  }

  async monitorEvery(interval: string): Promise<void> {
    await this.systole(`resource update ${this.#id} --op "monitor interval=${interval}" --wait`);
  }

  /** The node that runs it, and the other. */
  async nodes(): Promise<[active: ClusterNode, standby: ClusterNode]> {
    const name = await this.cluster.runs(this.cluster.node("n1"), this.#id);
    return [this.cluster.node(name), this.cluster.node(name === "n1" ? "n2" : "n1")];
  }

  /** Each script is a channel, and its output the answer. */
  client(scope: Scope, ...scripts: readonly ((number: number) => string)[]): Client {
    const channels = scripts.map((script) => ({
      request: async (number: number) => {
        const { code, out } = await this.cluster.attempt("client", script(number));
        return code === 0 && out.trim() !== "" ? out.trim() : undefined;
      },
    }));
    const client = new Client(channels, { pauseMs: 500 });
    scope.after(() => client.stop());
    return client;
  }

  /** Runs the script on the active node, and waits for the next start. */
  async recoversFrom(script: string): Promise<void> {
    const [active] = await this.nodes();
    const since = this.cluster.watch.events.length;
    await this.cluster.sh(active, script);
    await this.cluster.event(`${this.#id} starts again`, since, { code: "start-done", resource: this.#id });
  }

  /** Resolves with the codes of the resource's events meanwhile. */
  async eventsDuring(work: () => Promise<unknown>): Promise<string[]> {
    const since = this.cluster.watch.events.length;
    await work();
    await this.nodes();
    return this.cluster.watch.events.slice(since).flatMap(({ code, resource }) => (resource === this.#id ? code : []));
  }

  /** Restarts the active node with `--keep-services`. The service must neither stop nor fail. */
  async survivesNodeRestart(): Promise<void> {
    const { cluster } = this;
    const [active] = await this.nodes();
    const codes = await this.eventsDuring(async () => {
      await cluster.sh(active, "systole stop --keep-services");
      await cluster.ended(active);
      cluster.start(active);
      await cluster.together(...cluster.nodes);
    });
    assert.doesNotMatch(codes.join(), /start|stop|fail/);
  }

  /** Calls the agent outside the cluster, and checks the exit code. Resolves with its output, without the trace. */
  async agentRun(node: ClusterNode, line: string, code: number): Promise<string> {
    const result = await this.cluster.attempt(node, `systole agent run ${line} --state /run/agent-run`);
    assert.equal(result.code, code, result.out + result.err);
    return (result.out + result.err).replace(/^ +(\d+ ms|=) .*$/gm, "").replace(/\s+/g, " ");
  }

  assertNoStopFailed(): void {
    assert.deepEqual(
      this.cluster.watch.events.filter(({ code }) => code === "stop-failed"),
      [],
    );
  }
}
