// Verifies the plugins of a cluster's lock outside a node, from the bundles in its state directory.

import type { LockedPlugin } from "../../model/records/plugin-lock.ts";
import type { PluginPool } from "../sandbox/plugin-pool.ts";
import { closedSource } from "./candidates.ts";
import { displayName } from "./entry.ts";
import { bundleDirectory, openBundleStore } from "./store.ts";
import { type VerifyDeps, verifyPlugin } from "./verify.ts";

/** Why approved plugins would not run, in sentences. */
export async function lockedProblems(
  plugins: readonly LockedPlugin[],
  pool: PluginPool,
  { nodeName, rules, stateDirectory }: Pick<VerifyDeps, "nodeName" | "rules"> & { readonly stateDirectory: string },
): Promise<string[]> {
  const store = openBundleStore(bundleDirectory(stateDirectory));
  const readManifest = async (shown: string, bytes: Uint8Array) => {
    const { manifest, pluginProcess } = await pool.start(await closedSource(shown, bytes));
    await pluginProcess.close();
    return manifest;
  };

  const problems: string[] = [];
  for (const plugin of plugins.filter(({ current }) => current.grants !== undefined)) {
    const unused = { sha512: plugin.current.sha512, isUnused: true, problem: undefined };
    const { findings } = await verifyPlugin(plugin, unused, { nodeName, rules, store, readManifest });
    const fault = findings.find(({ good }) => !good);
    if (fault !== undefined) problems.push(`${displayName(plugin)}: ${fault.text.replace(/\.?$/, ".")}`);
  }
  return problems;
}
