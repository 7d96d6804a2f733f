// Merges the "agreed" plugins with those of the release and of the node's configuration file. Agreed plugins are those
// in the plugin lock, a list in the CIB of the plugins that were added to the cluster (agreed.ts).

import { join } from "node:path";
import { API_VERSIONS } from "../catalogue/api-version.ts";
import type { FoundPlugin } from "../catalogue/loader.ts";
import { PluginError } from "../plugin-error.ts";
import type { PluginPool } from "../sandbox/plugin-pool.ts";
import type { PluginHostOptions } from "../types.ts";
import { AgreedPlugins } from "./agreed.ts";
import { LocalPlugins } from "./local-plugins.ts";
import { bundleDirectory, openBundleStore } from "./store.ts";
import type { UpdateTests } from "./update-tests.ts";

/**
 * Opens the agreed plugins. `pinned` lists the bundles with which running resources were started, which must be kept.
 */
export function openAgreed(
  options: PluginHostOptions,
  pool: PluginPool,
  updateTests: UpdateTests,
  pinned: () => readonly string[],
): AgreedPlugins {
  const { nodeName, stateDirectory, signatures, fetchBundle, log, onEvent } = options;
  return new AgreedPlugins({
    nodeName,
    lockFile: join(stateDirectory, "plugins.lock.json"),
    store: openBundleStore(bundleDirectory(stateDirectory)),
    apis: options.apis ?? API_VERSIONS,
    rules: signatures ?? { policy: "off", keys: [] },
    start: pool.start,
    updateTests,
    pinned,
    local: new LocalPlugins(pool, nodeName),
    trust: pool.trust,
    fetch: fetchBundle ?? (async () => undefined),
    log,
    onEvent,
  });
}

/**
 * The pool with the agreed plugins added. They take priority, because they are the same on every node. local-plugins.ts
 * has the exceptions.
 */
export function withAgreed(
  pool: PluginPool,
  agreed: AgreedPlugins,
): Pick<PluginPool, "load" | "all" | "keepReady" | "status"> {
  return {
    load: async (kind, name, signal) =>
      (await agreed.load(kind, name, signal)) ?? (await pool.load(kind, name, signal)),
    keepReady: (used) => pool.keepReady(used.filter((one) => !agreed.has(one))),

    status() {
      const { used, ...confinement } = pool.status();
      const ofLock = agreed.used();
      const others = used.filter(({ plugin }) => !ofLock.some((one) => one.plugin === plugin));
      return { ...confinement, used: [...ofLock, ...others].sort((a, b) => (a.plugin < b.plugin ? -1 : 1)) };
    },

    async all(wanted = () => true) {
      const [ofLock, others] = await Promise.all([agreed.all(wanted), pool.all(wanted)]);
      const rest = await Promise.all(
        others.map(async (one) => {
          const named = { kind: one.kind ?? "", name: one.name };
          return agreed.has(named) && !(await agreed.yields(named)) ? superseded(one) : one;
        }),
      );

      // "~" sorts the plugins of an unknown kind last.
      const order = (one: FoundPlugin): string => `${one.kind ?? "~"} ${one.name} ${one.origin}`;
      return [...ofLock, ...rest].sort((a, b) => (order(a) < order(b) ? -1 : 1));
    },
  };
}

/** Describes a local plugin as refused, because the cluster's plugin of that name takes priority. */
function superseded({ manifest: _, source: __, ...one }: FoundPlugin): FoundPlugin {
  const text = `${one.file} defines the ${one.kind} ${one.name}, and the cluster has agreed on another one of that name, which takes priority.`;
  return { ...one, problem: new PluginError("plugin-duplicate", text) };
}
