// Opens the transport of a node, in the pulse's thread. Transports of the release are trusted, but they too get only a ctx.

import { join } from "node:path";
import { createInstance, ownContext } from "./calls/instance.ts";
import { openDaemons } from "./capabilities/daemons.ts";
import { openLimits } from "./capabilities/limits.ts";
import { openStateStore } from "./capabilities/state.ts";
import { createLoader, importTransport, type Loader } from "./catalogue/loader.ts";
import { openCorosync } from "./corosync/client.ts";
import { Lifetime } from "./lifetime.ts";
import type { OpenedTransport, OpenTransportOptions } from "./types.ts";

/** Finds transports as the pulse does. */
export function transportLoader(
  options: Pick<OpenTransportOptions, "plugins" | "trustedPlugins" | "pluginsBase" | "stateDirectory">,
): Loader {
  const { plugins, trustedPlugins = [], pluginsBase, stateDirectory } = options;
  return createLoader({
    plugins,
    trustedPlugins,
    pluginsBase,
    bundleFolder: join(stateDirectory, "plugins", "bundles"),
    // The sandbox is a lot of code, and a node without transports of its own needs none of it in this thread.
    evaluate: async (source) => (await import("./sandbox/describe.ts")).describeInSandbox(source),
  });
}

/**
 * Opens it. Throws PluginError (no such transport, wrong settings), or what the transport says: an AgentError whose
 * `cause` is the system's error (EADDRINUSE, ...), where there was one.
 */
export async function openTransport(options: OpenTransportOptions): Promise<OpenedTransport> {
  const folder = join(options.stateDirectory, "plugins");
  const found = await transportLoader(options).find("transport", options.name);
  const { plugin, manifest } = await importTransport(found.source);
  const states = openStateStore(join(folder, "state"));
  const daemons = openDaemons({ states, outputFolder: join(folder, "output"), childEnvironment: {} });
  const onEvent = ({ text }: { readonly text: string }): void =>
    options.log({ level: "error", text, plugin: `comms/${options.name}` });
  const around = {
    nodeName: options.self.id,
    states,
    daemons,
    limits: openLimits(onEvent),
    childEnvironment: {},
    log: options.log,
    onEvent,
    onAttribute: () => undefined,
  };
  const { self, peers } = options;
  const placeholders = { self: self.addresses, peers: peers.flatMap((peer) => peer.addresses) };
  const instance = createInstance(manifest, `transport-${options.name}`, options.parameters, around, placeholders);
  const context = ownContext(instance.caller(Lifetime.until(options.signal)));
  const corosync = manifest.permissions.corosync === true ? { corosync: openCorosync(context.log.warn) } : {};
  const ctx = { ...context, ...corosync, self, peers };
  return { connection: await plugin.spec.open(options.sink, ctx), provides: plugin.spec.provides };
}
