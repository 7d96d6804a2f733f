// Tells the plugin host which plugins the configuration uses, and when a failover is likely, so that idle agents start
// before it is planned. The signs of a failover are a change of the view, of quorum, or of a node's carrier attributes
// (carriers.ts).

import { childNamed, type Element } from "../kernel/cib/element.ts";
import type { QuorumState } from "../kernel/messages.ts";
import { configurationAt } from "../model/cib/configuration.ts";
import { agentOf, readParameters } from "../model/cib/resources.ts";
import { nodeStates } from "../model/cib/status-section.ts";
import { isVirtualIpPlugin, virtualIpsOf } from "../model/cib/virtual-ips.ts";
import { CARRIER_PREFIX } from "../model/records/carrier.ts";
import { momentNow } from "../os/time-zone.ts";
import { resourcesOf, usedPlugins } from "../plugin-host/cib-support.ts";
import type { PluginHost } from "../plugin-host/contracts.ts";
import { KEEP_MS } from "../plugin-host/mod.ts";
import { transientPairs } from "../services/attributes/edits.ts";
import { identityOf } from "../services/start-records/records.ts";

/** Caches `signsOf` by the element of a node's transient attributes, which few changes replace. */
const knownSigns = new WeakMap<Element, string>();

/** A node's carrier attributes, as a text that can be compared. */
function signsOf(cib: Element, state: Element): string {
  const attributes = childNamed(state, "transient_attributes");
  if (attributes === undefined) return "";

  const signs =
    knownSigns.get(attributes) ??
    transientPairs(cib, state.attributes["id"] ?? "")
      .filter(({ attributes: { name = "" } }) => name.startsWith(CARRIER_PREFIX))
      .map(({ attributes: { id, value } }) => `${id}=${value} `)
      .join("");
  knownSigns.set(attributes, signs);
  return signs;
}

type Plugins = Pick<PluginHost, "keepReady" | "expectResources" | "preflight">;

export class PluginDemand {
  readonly #plugins: Plugins;
  #warmedMs = Number.NEGATIVE_INFINITY;
  #resources: Element | undefined;
  #signs: readonly unknown[] = [];

  constructor(plugins: Plugins) {
    this.#plugins = plugins;
  }

  /**
   * Prepares a move that has not begun yet. Starts the idle agents, and runs the preflight of one virtual IP only to
   * warm its agent: the first call of a process takes several times as long as the next, and clients wait for it.
   */
  async prepare(cib: Element, nowMs: number): Promise<void> {
    const isWarm = nowMs - this.#warmedMs < KEEP_MS;
    if (!isWarm) this.#warmedMs = nowMs;
    await this.#plugins.expectResources();
    if (isWarm) return;

    const configuration = configurationAt(cib, momentNow());
    const address = virtualIpsOf(configuration).find(({ config }) => isVirtualIpPlugin(config, configuration));
    if (address === undefined) return;

    const parameters = Object.fromEntries(readParameters(address, configuration.input));
    await this.#plugins.preflight({ resource: identityOf(address.id, agentOf(address)), parameters, meta: {} });
  }

  /** Call after each change of the CIB or the view. Returns whether the resources are new. */
  changed(cib: Element, standing: QuorumState | undefined): boolean {
    const resources = resourcesOf(cib);
    const isNew = resources !== undefined && resources !== this.#resources;
    this.#resources = resources;
    if (isNew) this.#plugins.keepReady(usedPlugins(resources));

    const ofNodes = nodeStates(cib).map((state) => signsOf(cib, state));
    const signs = [standing?.view.id.number, standing?.primary, ofNodes.join("")];
    if (signs.some((sign, index) => sign !== this.#signs[index])) void this.#plugins.expectResources();
    this.#signs = signs;
    return isNew;
  }
}
