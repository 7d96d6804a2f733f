// Periodically has the plugin host delete the old output of deleted resources.

import type { Element } from "../kernel/cib/element.ts";
import type { Timers } from "../kernel/driver.ts";
import type { QuorumState } from "../kernel/messages.ts";
import { primitiveIds } from "../model/cib/resources.ts";
import { resourcesOf } from "../plugin-host/cib-support.ts";
import type { PluginHost } from "../plugin-host/contracts.ts";

/** The first run is soon after the start, so that it also happens on a node that restarts often. */
const FIRST_MS = 60_000;
const INTERVAL_MS = 60 * 60_000;

interface ExpiryDeps {
  readonly host: { readonly cib: Element; readonly standing: Pick<QuorumState, "primary"> | undefined };
  readonly plugins: Pick<PluginHost, "expireOutput">;
  readonly timers: Pick<Timers, "after">;
}

/** Returns a function that stops it. */
export function scheduleOutputExpiry({ host, plugins, timers }: ExpiryDeps): () => void {
  return repeat(timers, () => {
    const resources = resourcesOf(host.cib);
    // Without quorum, the configuration may be outdated.
    if (host.standing?.primary !== true || resources === undefined) return;

    const ids = new Set(primitiveIds(resources));
    void plugins.expireOutput((instance) => ids.has(instance) || ids.has(instance.replace(/:\d+$/, "")));
  });
}

/** A remote node does not know the configuration, so it keeps old output only of the daemons that it runs. */
export function scheduleRemoteOutputExpiry({ plugins, timers }: Omit<ExpiryDeps, "host">): () => void {
  return repeat(timers, () => void plugins.expireOutput(() => false));
}

function repeat(timers: ExpiryDeps["timers"], expire: () => void): () => void {
  const run = (): void => {
    cancel = timers.after(INTERVAL_MS, run);
    expire();
  };

  let cancel = timers.after(FIRST_MS, run);
  return () => cancel();
}
