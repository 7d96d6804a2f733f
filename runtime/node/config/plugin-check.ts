// Loads the plugins of a configuration as a node would, for `systole node --check`. No function of a plugin is called,
// so no socket is opened, and the node's state directory is not written.

import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { referenceOf } from "../../model/plugin-kinds.ts";
import type { LockedPlugin } from "../../model/records/plugin-lock.ts";
import { SystoleError } from "../../os/errors.ts";
import { nativeModule } from "../../os/native-module.ts";
import { type FoundPlugin, importTransport } from "../../plugin-host/describing.ts";
import type { Manifest } from "../../plugin-host/manifests.ts";
import { readParameters, resolveSecrets } from "../../plugin-host/manifests.ts";
import { openPluginPool } from "../../plugin-host/mod.ts";
import { PluginError } from "../../plugin-host/plugin-error.ts";
import { lockedProblems } from "../../plugin-host/sandboxing.ts";
import { transportLoader } from "../../plugin-host/transports.ts";
import { caseTwinError, type NodeConfig } from "./config.ts";
import { keyFingerprint, readKeyFile } from "./key.ts";
import { checkSandbox } from "./sandbox-check.ts";

/**
 * Validates the parameters of the transport or the arbiter. They are in the node's file, so the error replaces the
 * usual advice to correct the CIB.
 */
async function checkParameters(
  schema: Manifest["parameters"],
  given: Readonly<Record<string, unknown>>,
  who: string,
  key: string,
): Promise<void> {
  try {
    readParameters(schema, (await resolveSecrets(given, who)).given, who);
  } catch (error) {
    if (!(error instanceof PluginError)) throw error;
    const advice = `Correct ${key} in the node's configuration file.`;
    throw new SystoleError(
      "plugin-invalid",
      error.code === "plugin-parameters" ? `${error.problem} ${advice}` : error.message,
    );
  }
}

/**
 * Checks the names, the native module, the sandbox, the key and the plugins. `locked`: the plugins that were added to
 * the cluster.
 * @throws SystoleError
 */
export async function checkNodeConfig(config: NodeConfig, locked: readonly LockedPlugin[] = []) {
  const twins = caseTwinError(config);
  if (twins !== undefined) throw twins;
  nativeModule();
  checkSandbox(config);

  const fingerprint = keyFingerprint(readKeyFile(config.keyFile));
  const plugins = await checkConfiguredPlugins(config, locked);
  const fullTrust = plugins.flatMap(({ kind, name, trust }) =>
    trust === "full trust" && kind ? [referenceOf(kind, name)] : [],
  );
  return { fingerprint, fullTrust, plugins };
}

/**
 * Loads the plugins, and returns those of the node's file.
 * @throws SystoleError `plugin-invalid`
 */
export async function checkConfiguredPlugins(
  config: NodeConfig,
  locked: readonly LockedPlugin[] = [],
): Promise<readonly FoundPlugin[]> {
  const directory = await mkdtemp(join(tmpdir(), "systole-check-"));
  const { plugins, trustedPlugins, baseDirectory: pluginsBase, sandbox: policy, transport } = config;
  const sources = { plugins, trustedPlugins, pluginsBase };
  const processes = openPluginPool({
    ...sources,
    policy,
    bundleFolder: join(directory, "bundles"),
    directory: join(directory, "empty"),
    log: () => undefined,
    onEvent: () => undefined,
  });

  try {
    const found = await transportLoader({ ...sources, stateDirectory: directory }).find("transport", transport.name);
    const { manifest } = await importTransport(found.source);
    const who = `transport-${transport.name} (${transport.name})`;
    await checkParameters(manifest.parameters, transport.parameters, who, "transport.parameters");

    if (config.arbiter !== undefined) {
      const { plugin, parameters } = config.arbiter;
      const arbiter = await processes.load("arbiter", plugin);
      await checkParameters(
        arbiter.manifest.parameters,
        parameters,
        `arbiter (${plugin})`,
        "quorum.arbiter.parameters",
      );
    }

    const all = await processes.configured();
    const problems = all.flatMap(({ problem }) => problem?.message ?? []);
    const node = { nodeName: config.self.name, stateDirectory: config.stateDirectory, rules: config.pluginSignatures };
    problems.push(...(await lockedProblems(locked, processes, node)));
    if (problems.length > 0) {
      const text = `The node would start without ${problems.length} of its plugins. ${problems.join(" ")}`;
      throw new SystoleError("plugin-invalid", text);
    }
    return all;
  } catch (error) {
    throw error instanceof PluginError ? new SystoleError("plugin-invalid", error.message) : error;
  } finally {
    await processes.close();
    await rm(directory, { recursive: true, force: true });
  }
}
