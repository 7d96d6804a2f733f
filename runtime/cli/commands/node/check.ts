// `systole node CONFIG --check`: validates a node's configuration, key and plugins without starting it.

import { join } from "node:path";
import { element } from "../../../kernel/cib/element.ts";
import { propertiesOf } from "../../../model/cib/properties.ts";
import { twoNodesProblems } from "../../../model/two-nodes.ts";
import { loadConfig, type NodeConfig } from "../../../node/config/config.ts";
import { checkNodeConfig } from "../../../node/config/plugin-check.ts";
import { realFiles } from "../../../node/store/files.ts";
import { recover } from "../../../node/store/recover.ts";
import { STORE_DIRECTORY } from "../../../node/store/store.ts";
import { SystoleError } from "../../../os/errors.ts";
import { momentNow } from "../../../os/time-zone.ts";
import type { CliIo } from "../../io.ts";

/** The process exits this long after its output at the latest. */
const LINGER_MS = 1_000;

/** Makes the process exit soon, even if a library of a trusted transport has started a timer or a thread on import. */
export function exitDespitePlugins(io: CliIo): void {
  setTimeout(() => io.exit(Number(process.exitCode ?? 0)), LINGER_MS).unref();
}

/**
 * Warns if two nodes could not fail over. That depends on fencing and the unfenced mode, which are set in the stored
 * CIB. If the node is new, or this user may not read its store, the defaults are assumed.
 */
async function twoNodeWarnings(config: NodeConfig): Promise<string[]> {
  const stored = await recover(join(config.stateDirectory, STORE_DIRECTORY), realFiles).catch((error: unknown) => {
    if (!(error instanceof SystoleError)) throw error;
  });
  const { unfenced, fencingEnabled } = propertiesOf(stored?.log.document ?? element("cib"), momentNow());
  const known = { ...config, quorum: { ...config.quorum, unfenced }, isFencingDisabled: !fencingEnabled };
  return twoNodesProblems(known).map(({ text }) => text);
}

export async function checkConfig(io: CliIo, options: { readonly json?: true }, file: string): Promise<void> {
  const config = loadConfig(file);
  const { fingerprint, fullTrust } = await checkNodeConfig(config).finally(() => {
    if (config.trustedPlugins.length > 0) exitDespitePlugins(io);
  });
  const { cluster, self, nodes } = config;
  // Corosync has quorum settings of its own, which only a running node knows.
  const warnings = config.transport.name === "corosync" ? [] : await twoNodeWarnings(config);
  const names = nodes.map((node) => node.name).join(", ");
  const lines = [
    ...warnings.map((warning) => `warning: ${warning}`),
    `The configuration is valid: ${self.name} of cluster ${cluster} (${names}); key fingerprint ${fingerprint}.`,
    ...(fullTrust.length === 0 ? [] : [`With full trust: ${fullTrust.join(", ")}.`]),
  ];
  const data = { ok: true, cluster, node: self.name, nodes: nodes.length, fingerprint };
  const optional = { ...(fullTrust.length > 0 && { fullTrust }), ...(warnings.length > 0 && { warnings }) };
  io.out(`${options.json ? JSON.stringify({ ...data, ...optional }) : lines.join("\n")}\n`);
}
