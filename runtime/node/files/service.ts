// Connects the contents of the cluster's files (replica.ts) and the trials of new files to the node's host.

import { realTimers } from "../../os/timers.ts";
import type { PluginHost } from "../../plugin-host/contracts.ts";
import { briefFinding } from "../../protocol/peer/readiness.ts";
import type { NodeHost } from "../node-host.ts";
import { FileReplica } from "./replica.ts";
import { ContentStore } from "./store.ts";

/** Call before the host starts. */
export function startFileService(host: NodeHost, plugins: Pick<PluginHost, "preflight">, stateDirectory: string) {
  const contents = new FileReplica({ host, store: new ContentStore(stateDirectory), timers: realTimers });
  host.rpc.serve("tryFiles", async (call) => briefFinding(await plugins.preflight({ ...call, files: "trial" })));

  const stopListening = host.events.listen({ changed: () => contents.changed() });
  const close = (): void => {
    stopListening();
    contents.close();
  };
  return { contents, close };
}
