// Tells the plugin host which plugins the configuration uses, and when a failover is likely, so that idle agents start
// before it is planned. The signs of a failover are a change of the view, of quorum, or of a node's carrier attributes
// (carriers.ts).

import { childNamed, type Element } from "../kernel/cib/element.ts";
import type { QuorumState } from "../kernel/messages.ts";
import { nodeStates } from "../model/cib/status-section.ts";
import { CARRIER_PREFIX } from "../model/records/carrier.ts";
import { resourcesOf, usedPlugins } from "../plugin-host/cib-support.ts";
import type { PluginHost } from "../plugin-host/contracts.ts";
import { transientPairs } from "../services/attributes/edits.ts";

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

export class PluginDemand {
  readonly #plugins: Pick<PluginHost, "keepReady" | "expectResources">;
  #resources: Element | undefined;
  #signs: readonly unknown[] = [];

  constructor(plugins: Pick<PluginHost, "keepReady" | "expectResources">) {
    this.#plugins = plugins;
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
