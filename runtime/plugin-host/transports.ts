// Opens a node's transport in the network thread. Bundled transports are trusted, but still use a `ctx`.

import { join } from "node:path";
import { createController } from "../os/deadline.ts";
import { createInstance, inProcessContextOf } from "./calls/instance.ts";
import { openDaemons } from "./capabilities/daemons.ts";
import { openLimits } from "./capabilities/limits.ts";
import { openStateStore } from "./capabilities/state.ts";
import { createLoader, importTransport, type Loader } from "./catalogue/loader.ts";
import type { OpenedTransport, OpenTransportOptions } from "./types.ts";

export function transportLoader(
  options: Pick<OpenTransportOptions, "plugins" | "trustedPlugins" | "pluginsBase" | "stateDirectory">,
): Loader {
  return createLoader({
    ...options,
    bundleFolder: join(options.stateDirectory, "plugins", "bundles"),
    // Loaded lazily: a node without custom transports needs no sandbox code in this thread.
    evaluate: async (source) => (await import("./sandbox/describe.ts")).describeInSandbox(source),
  });
}

/**
 * Throws PluginError (unknown transport, invalid settings), or the transport's AgentError, whose `cause` may be a
 * system error such as EADDRINUSE.
 */
export async function openTransport(options: OpenTransportOptions): Promise<OpenedTransport> {
  const directory = join(options.stateDirectory, "plugins");
  const found = await transportLoader(options).find("transport", options.name);
  const { plugin, manifest } = await importTransport(found.source);

  const states = openStateStore(join(directory, "state"));
  const daemons = openDaemons({ states, outputFolder: join(directory, "output"), childEnvironment: {} });
  const onEvent = ({ text }: { readonly text: string }): void =>
    options.log({ level: "error", text, plugin: `comms/${options.name}` });
  const deps = {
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
  const instance = await createInstance(manifest, `transport-${options.name}`, options.parameters, deps, placeholders);
  const context = inProcessContextOf(instance.caller(createController(options.signal).signal));
  const client = manifest.permissions.corosync === true ? await import("./corosync/client.ts") : undefined;
  const ctx = { ...context, ...(client && { corosync: client.openCorosync(context.log.warn) }), self, peers };

  return { connection: await plugin.spec.open(options.sink, ctx), provides: plugin.spec.provides };
}
