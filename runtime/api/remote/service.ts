// Connects a member's links to remote nodes with the rest of the node, and relays the requests of other members to
// their daemons.

import { sanitizeMessage } from "../../kernel/cib/content.ts";
import type { NodeConfig } from "../../node/config/config.ts";
import type { Redactor } from "../../node/diagnostics/redactor.ts";
import type { FileReplica } from "../../node/files/replica.ts";
import type { NodeHost } from "../../node/node-host.ts";
import type { Observers } from "../../node/observers.ts";
import { RemoteLinks, type RemoteLinksDeps } from "../../node/remote/links.ts";
import { containerParameters } from "../../node/remote/replica-containers.ts";
import { ReplicaKeys } from "../../node/remote/replica-keys.ts";
import type { SecretService } from "../../node/secrets/service.ts";
import { errorText } from "../../os/errors.ts";
import type { OcfContext, PluginHost } from "../../plugin-host/contracts.ts";
import { MAX_RPC_TEXT, RPC_METHODS } from "../../protocol/peer/rpc.ts";
import type { AgentCall } from "../../services/calls.ts";
import type { LinkEffect } from "../../services/remote/contract.ts";
import { reachableEndpoint } from "../../services/remote/endpoint.ts";
import { Refusals } from "./refusals.ts";
import type { RemoteToolDeps, RemoteTools } from "./tools.ts";

export interface RemoteServiceDeps extends RemoteToolDeps, Pick<RemoteLinksDeps, "cluster" | "redact"> {
  readonly host: NodeHost;
  readonly config: NodeConfig;
  readonly plugins: Pick<PluginHost, "trust">;
  readonly contents: Pick<FileReplica, "read">;
  readonly observers: Observers;
  readonly redactor: Redactor;
  readonly secrets: Pick<SecretService, "replica" | "remoteKeys">;
}

export interface RemoteService extends Pick<RemoteLinks, "perform" | "request"> {
  containerParameters(call: AgentCall, context: OcfContext): Promise<AgentCall["parameters"]>;
  attachedNodes(): RemoteLinks["attached"];
  close(): void;
}

export function startRemoteService(deps: RemoteServiceDeps): RemoteService {
  const { host, config, plugins, secrets, cluster, redact } = deps;
  let tools: Promise<RemoteTools> | undefined;
  // The keys of the daemons in the replicas of bundles.
  const replicas = new ReplicaKeys({ self: config.self.id, host, keys: secrets.remoteKeys });
  const accessOf = (container: string) => replicas.accessOf(container);
  const refusals = new Refusals(host);
  const links = new RemoteLinks({
    cluster,
    redact,
    clusterName: config.cluster,
    keys: secrets.remoteKeys,
    cib: () => host.cib,
    input: (input) => host.linkInput(refusals.review(input)),
    onBug: (error) => host.bug(error),
    emit: (event) => host.emit(event),
    secretValue: (name) => secrets.replica.value(name),
    content: async (digest) => (await deps.contents.read([digest]))[0],
    replicaAccess: accessOf,
    bundle: async (sha512) => plugins.trust.bundle(sha512) ?? (await host.fetchBundle(sha512)),
    replaceRecord: (resource, expected, value, node) => host.agents.replaceRecord(resource, expected, value, node),
    runTool: async (params, caller) => {
      // A remote node sees only the parameters of its own resources, which its agents get anyway.
      const redactor = deps.redactor.for({ seesCommandLines: true });
      tools ??= import("./tools.ts").then(({ RemoteTools }) => new RemoteTools({ ...deps, redactor }, refusals));
      return await (await tools).run(params, caller);
    },
  });
  relayRequests(links, deps);
  const changed = (): void => {
    links.changed();
    replicas.changed();
  };
  const stopListening = host.events.listen({ changed });
  const addressed = (effect: LinkEffect): LinkEffect =>
    effect.type === "link-dial"
      ? { ...effect, endpoint: reachableEndpoint(effect.endpoint, host.cib, config.nodes) }
      : effect;

  return {
    perform(effect) {
      refusals.observe(effect);
      links.perform(addressed(effect));
      if (effect.type === "link-attached") deps.observers.notify((listener) => listener.changed?.());
    },
    containerParameters: (call, context) => containerParameters(call, context, { config, accessOf }),
    request: links.request.bind(links),
    attachedNodes: () => links.attached,
    close() {
      stopListening();
      links.close();
    },
  };
}

/**
 * Serves the requests of other members for a remote node whose link this member holds: the output of its services, and
 * the trial of a new plugin version (`remoteProof`). Texts from the remote node are redacted here.
 */
function relayRequests(links: RemoteLinks, { host, redact }: RemoteServiceDeps): void {
  const { rpc } = host;
  const clean = (text: string): string => sanitizeMessage(redact(text));

  rpc.serve("remoteOutput", async ({ node, query }) => {
    const { requestRemoteOutput } = await import("../../node/rpc/output.ts");
    const timeoutMs = RPC_METHODS.output.timeoutMs + (query.waitMs ?? 0);
    const result = await requestRemoteOutput(query, host.cib, (params) =>
      links.request(node, "output", params, timeoutMs),
    );
    if (result === undefined) return {};

    const outputs = result.outputs.map((output) =>
      "lines" in output
        ? { ...output, lines: output.lines.map(redact) }
        : { ...output, problem: clean(output.problem) },
    );
    return { outputs };
  });

  rpc.serve("remoteProof", async ({ node, trial }) => {
    const timeoutMs = RPC_METHODS.proof.timeoutMs + trial.shadowMs;
    const failed = (error: unknown) => ({ good: false, text: errorText(error) });
    const proof = await links.request(node, "proof", trial, timeoutMs).catch(failed);
    return proof === undefined ? {} : { proof: { good: proof.good, text: clean(proof.text).slice(0, MAX_RPC_TEXT) } };
  });
}
