// `systole node CONFIG --check`: would a node start with this configuration?

import { lacksFailover, twoNodesProblem } from "../../../model/two-nodes.ts";
import { loadConfig } from "../../../node/config/config.ts";
import { keyFingerprint, readKeyFile } from "../../../node/config/key.ts";
import { checkConfiguredPlugins } from "../../../node/config/plugin-check.ts";
import type { CliIo } from "../../io.ts";

/** The command ends this long after its answer at the latest. */
const LINGER_MS = 1_000;

/**
 * Checks the configuration, and the key and the plugins that it names.
 * @throws SystoleError with what is wrong.
 */
export async function checkConfig(io: CliIo, options: { readonly json?: true }, file: string): Promise<void> {
  const config = loadConfig(file);
  const fingerprint = keyFingerprint(readKeyFile(config.keyFile));
  const fullTrust = await checkConfiguredPlugins(config).finally(() => {
    // A library of a trusted transport may have started a timer or a thread when it was imported.
    if (config.trustedPlugins.length > 0) setTimeout(() => io.exit(Number(process.exitCode ?? 0)), LINGER_MS).unref();
  });
  const { cluster, self, nodes } = config;
  const trusted = fullTrust.length === 0 ? {} : { fullTrust };
  // Corosync has quorum settings of its own, which only a running node knows.
  const warnings =
    config.transport.name !== "corosync" && lacksFailover(config) ? [twoNodesProblem(config.quorum).text] : [];
  if (options.json) {
    const warned = warnings.length === 0 ? {} : { warnings };
    io.out(
      `${JSON.stringify({ ok: true, cluster, node: self.name, nodes: nodes.length, fingerprint, ...trusted, ...warned })}\n`,
    );
    return;
  }
  for (const warning of warnings) io.out(`warning: ${warning}\n`);
  const names = nodes.map((node) => node.name).join(", ");
  io.out(
    `The configuration is valid: ${self.name} of cluster ${cluster} (${names}); key fingerprint ${fingerprint}.\n`,
  );
  if (fullTrust.length > 0) io.out(`With full trust: ${fullTrust.join(", ")}.\n`);
}
