// Connects the contents of the cluster's files (replica.ts) and the trials of new files to the node's host.

import { errorText } from "../../os/errors.ts";
import { realTimers } from "../../os/timers.ts";
import type { PluginHost } from "../../plugin-host/contracts.ts";
import { TRIAL_TIMEOUT_MS } from "../../protocol/peer/files.ts";
import { briefFinding } from "../../protocol/peer/readiness.ts";
import type { RpcParams } from "../../protocol/peer/rpc.ts";
import type { NodeHost } from "../node-host.ts";
import type { CheckedNode } from "../remote/links.ts";
import { FileReplica } from "./replica.ts";
import { ContentStore } from "./store.ts";

export interface FileServiceDeps {
  readonly host: NodeHost;
  readonly plugins: Pick<PluginHost, "preflight">;
  readonly stateDirectory: string;
  readonly attachedNodes: () => readonly CheckedNode[];
}

const unknown = (reason: string) => ({ result: { unknown: reason }, paths: [] });

async function tryFiles({ remoteNode, ...asked }: RpcParams<"tryFiles">, { plugins, attachedNodes }: FileServiceDeps) {
  const call = { ...asked, files: "trial" } as const;
  if (remoteNode === undefined) return await plugins.preflight(call);

  const node = attachedNodes().find(({ name }) => name === remoteNode);
  const finding = await node?.entitlements
    .duringTrial(call.resource.id, call.parameters, () =>
      node.link.request("detailed-preflight", call, TRIAL_TIMEOUT_MS),
    )
    .catch((error: unknown) => unknown(errorText(error)));
  return finding ?? unknown("The node is not connected, or may not have these files.");
}

/** Call before the host starts. */
export function startFileService(deps: FileServiceDeps) {
  const { host, stateDirectory } = deps;
  const contents = new FileReplica({ host, store: new ContentStore(stateDirectory), timers: realTimers });
  host.rpc.serve("tryFiles", async (call) => briefFinding(await tryFiles(call, deps)));

  const stopListening = host.events.listen({ changed: () => contents.changed() });
  const close = (): void => {
    stopListening();
    contents.close();
  };
  return { contents, close };
}
