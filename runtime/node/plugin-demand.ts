// Tells the plugin host which plugins the configuration uses, and when a failover is likely, so that idle agents start
// before it is planned. The signs of a failover are a change of the view, of quorum, or of a node's carrier attributes
// (carriers.ts).

import { childNamed, type Element } from "../kernel/cib/element.ts";
import type { NodeId } from "../kernel/membership/view.ts";
import type { QuorumState } from "../kernel/messages.ts";
import { configurationAt } from "../model/cib/configuration.ts";
import { agentOf, type ConfiguredResource } from "../model/cib/resources.ts";
import { nodeState, nodeStates } from "../model/cib/status-section.ts";
import { isVirtualIpPlugin, virtualIpsOf } from "../model/cib/virtual-ips.ts";
import { CARRIER_PREFIX } from "../model/records/carrier.ts";
import { discoverableOn, identityOf, pausedOn, presencesIn } from "../model/records/preflight/targets.ts";
import { definitionOn } from "../model/records/preflight.ts";
import { momentNow } from "../os/time-zone.ts";
import { resourcesOf, usedPlugins } from "../plugin-host/cib-support.ts";
import type { PluginHost } from "../plugin-host/contracts.ts";
import { KEEP_MS } from "../plugin-host/mod.ts";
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

type Plugins = Pick<PluginHost, "keepReady" | "expectResources" | "preflight" | "findStray">;

interface Self {
  readonly id: NodeId;
  readonly name: string;
}

export class PluginDemand {
  readonly #plugins: Plugins;
  readonly #self: Self;
  #warmedMs = Number.NEGATIVE_INFINITY;
  #resources: Element | undefined;
  #signs: readonly unknown[] = [];

  constructor(plugins: Plugins, self: Self) {
    this.#plugins = plugins;
    this.#self = self;
  }

  /** Prepares a move that has not begun yet: starts the idle agents, and warms those for which clients wait. */
  async prepare(cib: Element, nowMs: number): Promise<void> {
    const isWarm = nowMs - this.#warmedMs < KEEP_MS;
    if (!isWarm) this.#warmedMs = nowMs;
    await this.#plugins.expectResources();
    if (!isWarm) await this.#warm(cib);
  }

  /**
   * The first call of a process takes several times as long as the next. So one virtual IP gets its preflight, and the
   * rest of its group a stray check: their preflights may run the service's program, beside the start that follows.
   */
  async #warm(cib: Element): Promise<void> {
    const { id, name } = this.#self;
    const moment = momentNow();
    const configuration = configurationAt(cib, moment);
    const addresses = virtualIpsOf(configuration).filter(({ config }) => isVirtualIpPlugin(config, configuration));
    if (addresses.length === 0) return;

    const presences = presencesIn(nodeState(cib, `${id}`));
    const [isDiscoverable, isPaused] = [discoverableOn(cib, name, moment), pausedOn(cib, name, moment)];
    const mayArrive = (resource: ConfiguredResource): boolean =>
      (presences.get(resource.id) ?? "stopped") === "stopped" && isDiscoverable(resource) && !isPaused(resource);
    const callOf = (resource: ConfiguredResource) => {
      const definition = definitionOn(cib, resource, name, moment);
      return { resource: identityOf(definition), parameters: Object.fromEntries(definition.parameters), meta: {} };
    };

    const address = addresses.find(mayArrive);
    if (address === undefined) return;

    const others = (address.parent?.children ?? []).filter((one) => agentOf(one) !== agentOf(address));
    const byAgent = new Map(others.filter(mayArrive).map((one) => [agentOf(one), callOf(one)]));
    await Promise.all([
      this.#plugins.preflight(callOf(address)),
      ...[...byAgent.values()].map((call) => this.#plugins.findStray({ ...call, scope: "light" })),
    ]);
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
