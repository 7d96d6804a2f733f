// Connects the handling of the cluster's secrets to the node's host: this node's copy of the values (replica.ts), the
// keys of remote nodes, and the cleanup of resources that have failed for lack of a secret (recovery.ts).

import type { Element } from "../../kernel/cib/element.ts";
import { configSection } from "../../model/cib/sections.ts";
import { ownParameter } from "../../model/edits/options.ts";
import { secretRecords } from "../../model/records/cluster-secrets.ts";
import type { Log } from "../../os/log.ts";
import { realTimers } from "../../os/timers.ts";
import type { PluginHost } from "../../plugin-host/contracts.ts";
import type { NodeConfig } from "../config/config.ts";
import type { KnownSecrets } from "../diagnostics/known-secrets.ts";
import type { NodeHost } from "../node-host.ts";
import { RemoteKeys } from "../remote/keys.ts";
import { SecretFiles } from "./files.ts";
import { type OperationsDeps, SecretOperations } from "./operations.ts";
import { type RecoveryDeps, SecretRecovery } from "./recovery.ts";
import { type ReplicaDeps, SecretReplica } from "./replica.ts";

/** Loads the secrets that this node has stored. Each value is redacted from then on. */
export async function loadSecretFiles(config: NodeConfig, log: Log, known: KnownSecrets): Promise<SecretFiles> {
  const files = new SecretFiles({
    stateDirectory: config.stateDirectory,
    warn: (text) => log.write("warn", text, { code: "secret-file" }),
    onValue: (value) => known.addStored(value),
  });
  await files.load();
  return files;
}

export interface SecretServiceDeps extends Pick<RecoveryDeps, "self" | "machine">, Pick<ReplicaDeps, "files"> {
  readonly plugins: Pick<PluginHost, "startedParameters" | "neededSecrets" | "followMovedSecrets">;
  readonly host: NodeHost;
  readonly config: OperationsDeps["config"];
}

export interface SecretService {
  readonly replica: SecretReplica;
  readonly remoteKeys: RemoteKeys;
  close(): Promise<void>;
}

/**
 * Returns a listener that tells the plugin host when a parameter's value may have moved into a secret. It acts at the
 * change, and not at the resource's next call: a service in maintenance gets no calls, and the secret may be rotated
 * first.
 */
function moveFollower({ host, plugins }: SecretServiceDeps): () => void {
  let seen: Element | undefined;
  return () => {
    const { cib } = host;
    const resources = configSection(cib, "resources");
    if (resources === seen || secretRecords(cib).size === 0) return;

    seen = resources;
    plugins
      .followMovedSecrets((resource, parameter) => ownParameter(cib, resource, parameter))
      .catch((error: unknown) => host.bug(error));
  };
}

/** Call before the host starts. */
export function startSecretService(deps: SecretServiceDeps): SecretService {
  const recovery = new SecretRecovery({ ...deps, timers: realTimers, has: (name) => replica.has(name) });
  const replica: SecretReplica = new SecretReplica({
    ...deps,
    timers: realTimers,
    onMiss: (name, owner) => recovery.missed(name, owner),
    onArrival: () => recovery.changed(),
  });
  const remoteKeys = new RemoteKeys({ host: deps.host, replica, operations: new SecretOperations(deps) });

  const followMoves = moveFollower(deps);
  const changed = (): void => {
    followMoves();
    replica.changed();
    remoteKeys.changed();
    recovery.changed();
  };
  const stopListening = deps.host.events.listen({ changed });

  return {
    replica,
    remoteKeys,
    close() {
      stopListening();
      recovery.close();
      replica.close();
      return deps.files.flush();
    },
  };
}
