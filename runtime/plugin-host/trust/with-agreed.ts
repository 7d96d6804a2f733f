// Merges the plugins of the cluster's lock with the bundled and locally configured ones.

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
      const { used, ...held } = pool.status();
      const first = agreed.used();
      const others = used.filter(({ plugin }) => !first.some((one) => one.plugin === plugin));
      return { ...held, used: [...first, ...others].sort((a, b) => (a.plugin < b.plugin ? -1 : 1)) };
    },

    async all(wanted = () => true) {
      const [first, others] = await Promise.all([agreed.all(wanted), pool.all(wanted)]);
      const rest = await Promise.all(
        others.map(async (one) => {
          const named = { kind: one.kind ?? "", name: one.name };
          return agreed.has(named) && !(await agreed.yields(named)) ? superseded(one) : one;
        }),
      );

      const order = (one: FoundPlugin): string => `${one.kind ?? "~"} ${one.name} ${one.origin}`;
      return [...first, ...rest].sort((a, b) => (order(a) < order(b) ? -1 : 1));
    },
  };
}

function superseded({ manifest: _, source: __, ...one }: FoundPlugin): FoundPlugin {
  const text = `${one.file} defines the ${one.kind} ${one.name}, and the cluster has agreed on another one of that name, which takes priority.`;
  return { ...one, problem: new PluginError("plugin-duplicate", text) };
}
