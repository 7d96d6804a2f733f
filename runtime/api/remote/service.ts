// Connects a member's links to remote nodes with the rest of the node, and relays the requests of other members to their daemons.

import { sanitizeMessage } from "../../kernel/cib/content.ts";
import type { NodeHost } from "../../node/node-host.ts";
import { RemoteLinks, type RemoteLinksDeps } from "../../node/remote/links.ts";
import type { SecretService } from "../../node/secrets/service.ts";
import { errorText } from "../../os/errors.ts";
import type { PluginHost } from "../../plugin-host/contracts.ts";
import { MAX_RPC_TEXT, RPC_METHODS } from "../../protocol/peer/rpc.ts";
import type { RemoteToolDeps, RemoteTools } from "./tools.ts";

export interface RemoteServiceDeps extends RemoteToolDeps, Pick<RemoteLinksDeps, "cluster" | "redact"> {
  readonly host: NodeHost;
  readonly plugins: Pick<PluginHost, "trust">;
  readonly secrets: Pick<SecretService, "replica" | "remoteKeys">;
}

export interface RemoteService extends Pick<RemoteLinks, "perform"> {
  close(): void;
}

export function startRemoteService(deps: RemoteServiceDeps): RemoteService {
  const { host, config, plugins, secrets, cluster, redact } = deps;
  let tools: Promise<RemoteTools> | undefined;
  const links = new RemoteLinks({
    cluster,
    redact,
    clusterName: config.cluster,
    keys: secrets.remoteKeys,
    cib: () => host.cib,
    input: (input) => host.linkInput(input),
    onBug: (error) => host.bug(error),
    emit: (event) => host.emit(event),
    secretValue: (name) => secrets.replica.value(name),
    bundle: async (sha512) => plugins.trust.bundle(sha512) ?? (await host.fetchBundle(sha512)),
    replaceRecord: (resource, expected, value) => host.agents.replaceRecord(resource, expected, value),
    runTool: async (params, caller) => {
      tools ??= import("./tools.ts").then(({ RemoteTools }) => new RemoteTools(deps));
      return await (await tools).run(params, caller);
    },
  });
  relayRequests(links, deps);
  const stopListening = host.events.listen({ event: () => undefined, changed: () => links.changed() });

  return {
    perform: (effect) => links.perform(effect),
    close() {
      stopListening();
      links.close();
    },
  };
}

function relayRequests(links: RemoteLinks, { host: { rpc }, redact }: RemoteServiceDeps): void {
  const clean = (text: string): string => sanitizeMessage(redact(text));

  rpc.serve("remoteOutput", async ({ node, query }) => {
    const timeoutMs = RPC_METHODS.output.timeoutMs + (query.waitMs ?? 0);
    const result = await links.request(node, "output", { query }, timeoutMs).catch(() => undefined);
    if (result === undefined) return {};

    const outputs = result.outputs.map((one) =>
      "lines" in one ? { ...one, lines: one.lines.map(redact) } : { ...one, problem: clean(one.problem) },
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
