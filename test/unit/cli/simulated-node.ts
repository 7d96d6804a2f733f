// A control socket in front of real node machines on virtual time. Each status request lets some time pass.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { isDeepStrictEqual } from "node:util";
import { type ApiHandlers, openApiServer } from "../../../runtime/api/server.ts";
import { connectApi } from "../../../runtime/client/connection.ts";
import { versionOf } from "../../../runtime/kernel/cib/version.ts";
import type { NodeId } from "../../../runtime/kernel/membership/view.ts";
import type { ChangeOutcome, ChangeRequest } from "../../../runtime/kernel/messages.ts";
import type { AgentCall, AgentOutcome } from "../../../runtime/services/calls.ts";
import type { NodeInput, RequestOutcome } from "../../../runtime/services/messages.ts";
import { Cluster, EPOCH_MS } from "../services/cluster.ts";
import { type CommandResult, FakeNode, systole } from "./fake-node.ts";

export const SETTLE_MS = 3_000;

/** Two nodes without fencing, whose agents can be made to fail. */
export class FaultyCluster extends Cluster {
  /** "start web n2", "stop web", "device" */
  readonly faults = new Set<string>();
  readonly #startedWith = new Map<string, AgentCall["parameters"]>();

  constructor(resources: string, constraints = "") {
    const options = `<cluster_property_set id="options"><nvpair id="fencing" name="stonith-enabled" value="false"/></cluster_property_set>`;
    const sections = `<resources>${resources}</resources><constraints>${constraints}</constraints>`;
    super(2, `<crm_config>${options}</crm_config><nodes/>${sections}`);
    this.onAgentCall = (node, call) =>
      [call.verb, `${call.verb} ${call.resource.id}`, `${call.verb} ${call.resource.id} ${node}`].some((fault) =>
        this.faults.has(fault),
      )
        ? { outcome: "error", code: "generic", reason: "the disk is on fire" }
        : this.#outdatedProbe(node, call);
    this.start(1, 2);
    this.view([1, 2]);
    this.run(SETTLE_MS);
  }

  /** Like a start record, lets a probe report a service that runs with former parameters. */
  #outdatedProbe(node: string, { verb, resource, parameters, intervalMs }: AgentCall): AgentOutcome | undefined {
    const key = `${resource.id} ${node}`;
    if (verb === "start" || verb === "reload") this.#startedWith.set(key, parameters);

    const started = this.#startedWith.get(key);
    const state = this.nodes.find(({ name }) => name === node)?.services.get(resource.id);
    if (verb !== "monitor" || intervalMs > 0 || !state || !started || isDeepStrictEqual(started, parameters)) return;
    return { outcome: "state", state: "failed", outdated: { parameters: started, state } };
  }

  get cib() {
    return this.node(1).machine.cib;
  }

  get pending() {
    return { resources: [1, 2].flatMap((id) => this.node(id).machine.pendingResources), complete: true };
  }

  override input(id: NodeId, input: NodeInput): void {
    const isFaulty = input.type === "plugin-outcome" && input.kind === "fence-device" && this.faults.has("device");
    super.input(id, isFaulty ? { ...input, outcome: { outcome: "error", reason: "the disk is on fire" } } : input);
  }

  change(request: ChangeRequest): ChangeOutcome {
    this.input(1, { type: "change", request });
    this.run(SETTLE_MS, () => this.answers.has(request.id));
    return this.answers.get(request.id) as ChangeOutcome;
  }
}

/** Serves n1 of the cluster. Data that node machines lack, such as plugins and the history, comes from a FakeNode. */
export async function serve(t: TestContext, cluster: FaultyCluster): Promise<(line: string) => Promise<CommandResult>> {
  const fake = await FakeNode.start();
  const client = await connectApi(fake.socket);
  const handlers: ApiHandlers = {
    ...fake.handlers(),
    async status() {
      cluster.run(500);
      fake.events.changed();
      const { nodes, ...report } = await client.call("status", {});
      const { cib, standing = report.standing } = cluster.node(1).machine;
      return {
        ...report,
        nodes: nodes.slice(0, 2),
        cib,
        pending: cluster.pending,
        ...(standing && { standing }),
        epochMs: EPOCH_MS + cluster.nowMs,
      };
    },
    "cib-query": () => ({ version: versionOf(cluster.cib), element: cluster.cib }),
    async "cib-change"({ change }) {
      fake.cib = cluster.cib;
      await client.call("cib-change", { change });
      return cluster.change(change);
    },
    "agent-request"(request) {
      if (request.call.verb !== "monitor") return client.call("agent-request", request);
      const { services } = cluster.nodes.find(({ name }) => name === request.node) ?? cluster.node(1);
      return { outcome: "done", text: services.get(request.resource) ?? "stopped" };
    },
    request({ request }) {
      cluster.input(1, { type: "request", request });
      cluster.run(SETTLE_MS, () => cluster.answers.has(request.id));
      return cluster.answers.get(request.id) as RequestOutcome;
    },
    shutdown() {
      cluster.input(1, { type: "shutdown" });
      return { accepted: true };
    },
  };
  const directory = mkdtempSync(join(tmpdir(), "systole-cli-"));
  const path = join(directory, "s.sock");
  const onError = (error: unknown): void => {
    throw error;
  };
  const hello = { version: "0.1.0", cluster: "shop", node: "n1", pid: 1, startedEpochMs: 0 };
  const server = await openApiServer({ path, hello, handlers, events: fake.events, onError });
  t.after(async () => {
    client.close();
    await Promise.all([server.close(), fake.stop()]);
    rmSync(directory, { recursive: true, force: true });
  });
  return async (line) => {
    fake.cib = cluster.cib;
    const result = await systole(line.split(" "), { env: { SYSTOLE_SOCKET: path } });
    cluster.run(SETTLE_MS);
    return result;
  };
}
