// Control API handlers for what a backup has besides the store: the node's file, plugins, keys and secrets.

import { keyStateOf } from "../model/records/roster.ts";
import { type NodeConfig, parseConfigFile, readConfigText } from "../node/config/config.ts";
import { withoutCredentials } from "../node/config/credentials.ts";
import { keyFingerprint } from "../node/config/key.ts";
import { KeyFiles } from "../node/config/key-files.ts";
import type { NodeHost } from "../node/node-host.ts";
import type { SecretReplica } from "../node/secrets/replica.ts";
import { SystoleError } from "../os/errors.ts";
import { poll } from "../os/poll.ts";
import type { PluginHost } from "../plugin-host/contracts.ts";
import { PluginError } from "../plugin-host/plugin-error.ts";
import type { ApiParams, ApiResult } from "../protocol/control/schema.ts";
import { type Caller, OWNER } from "./access.ts";
import { operatorEvent } from "./operator-actions.ts";

/** A busy member may take this long to send megabytes. The client waits longer. */
const FETCH_TIMING = { intervalMs: 200, timeoutMs: 30_000 };

export interface BackupDeps {
  readonly config: Pick<NodeConfig, "file" | "keyFile">;
  readonly host: Pick<NodeHost, "cib" | "emit" | "fetchBundle">;
  readonly plugins: { readonly trust: Pick<PluginHost["trust"], "bundle"> };
  readonly replica: Pick<SecretReplica, "values">;
}

export function exportSettings(deps: BackupDeps): ApiResult<"backup-settings"> {
  const { file: path } = deps.config;
  try {
    const { file, withheld } = withoutCredentials(parseConfigFile(readConfigText(path), path));
    return {
      settings: { path, content: JSON.stringify(file), withheld, keyFingerprint: keyFingerprint(lastingKey(deps)) },
    };
  } catch (error) {
    // A file that is being edited must not prevent the backup of the store.
    if (error instanceof SystoleError) return {};
    throw error;
  }
}

/**
 * A plugin's bundle, from this node or else from another member. Empty if none has it. The client verifies the digest.
 */
export async function exportPlugin(deps: BackupDeps, sha512: string): Promise<ApiResult<"backup-plugin">> {
  const attempt = async () => {
    const bytes = localBundle(deps, sha512) ?? (await deps.host.fetchBundle(sha512));
    return bytes === "fetching" ? undefined : { bytes };
  };

  const { bytes } = (await poll(attempt, FETCH_TIMING)) ?? {};
  return bytes === undefined ? {} : { bytes: Buffer.from(bytes).toString("base64") };
}

function localBundle({ plugins }: BackupDeps, sha512: string): Uint8Array | undefined {
  try {
    return plugins.trust.bundle(sha512);
  } catch (error) {
    if (error instanceof PluginError) return undefined;
    throw error;
  }
}

/** Only for users who can read the same values from the node's files. @throws SystoleError `not-allowed` */
export async function exportKeys(
  deps: BackupDeps,
  { who, revisions }: ApiParams<"backup-keys">,
  { uid, user }: Caller,
): Promise<ApiResult<"backup-keys">> {
  const { config, host, replica } = deps;
  if (uid !== 0 && uid !== OWNER.uid)
    throw new SystoleError("not-allowed", `${user} may not export the cluster's keys. Run the command as root.`);

  const nodeFile = JSON.stringify(parseConfigFile(readConfigText(config.file), config.file));
  const clusterKey = Buffer.from(lastingKey(deps)).toString("hex");
  const secrets = await replica.values(revisions);

  host.emit(operatorEvent(`${who} has exported the cluster's keys and secrets for a backup`));
  return { clusterKey, nodeFile, secrets };
}

/**
 * The cluster key to back up. A key change is final from its phase `use` on, so the new key counts from then, even if
 * this node has not switched yet.
 */
function lastingKey({ config, host }: BackupDeps): Uint8Array {
  const { key, otherKey } = new KeyFiles(config.keyFile).read();
  const { change } = keyStateOf(host.cib);
  const isSwitching =
    otherKey !== undefined && change?.phase === "use" && change.fingerprint === keyFingerprint(otherKey);
  return isSwitching ? otherKey : key;
}
