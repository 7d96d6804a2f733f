// Tells the plugin host which plugins the configuration uses, and when resources may move: idle agents then start while the old node still stops them.

import { childNamed, childrenNamed, type Element } from "../kernel/cib/element.ts";
import type { QuorumState } from "../kernel/messages.ts";
import { CARRIER_PREFIX } from "../model/records/carrier.ts";
import { resourcesOf, usedPlugins } from "../plugin-host/cib-support.ts";
import type { PluginHost } from "../plugin-host/contracts.ts";

/** Others, such as reports and promotion scores, change while everything stays where it is. */
const LEAVING = new Set(["shutdown", "standby", "terminate"]);

const signsBySet = new WeakMap<Element, string>();

function signsIn(set: Element): string {
  const known = signsBySet.get(set);
  if (known !== undefined) return known;

  const signs = set.children
    .filter(({ attributes: { name = "" } }) => LEAVING.has(name) || name.startsWith(CARRIER_PREFIX))
    .map(({ attributes: { id, value } }) => `${id}=${value} `)
    .join("");
  signsBySet.set(set, signs);
  return signs;
}

function attributeSigns(cib: Element): string {
  return childrenNamed(childNamed(cib, "status"), "node_state")
    .flatMap((state) => childrenNamed(childNamed(state, "transient_attributes"), "instance_attributes"))
    .map(signsIn)
    .join("");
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

    const signs = [childNamed(cib, "configuration"), standing?.view.id.number, standing?.primary, attributeSigns(cib)];
    if (signs.some((sign, index) => sign !== this.#signs[index])) this.#plugins.expectResources();
    this.#signs = signs;
    return isNew;
  }
}
