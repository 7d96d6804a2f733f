// Sends a remote node's daemon its plugins and its own attributes whenever they change. The daemon asks for everything
// else when a plugin reads it, so most changes of the CIB cause no traffic.

import { childNamed, type Element } from "../../kernel/cib/element.ts";
import { configurationAt } from "../../model/cib/configuration.ts";
import { nodeAttributes } from "../../model/cib/node-attributes.ts";
import { operationParameterNames } from "../../model/cib/operation-parameters.ts";
import { nodeState } from "../../model/cib/status-section.ts";
import { creationRecords } from "../../model/records/creations.ts";
import { lockProperty, lockValue, readPluginLock } from "../../model/records/plugin-lock.ts";
import { momentNow } from "../../os/time-zone.ts";
import { resourcesOf, usedPlugins } from "../../plugin-host/cib-support.ts";
import type { ViewMessage } from "../../protocol/remote/messages.ts";
import { remoteState } from "../../services/remote/node-state.ts";

const knownPlugins = new WeakMap<Element, ViewMessage>();

/**
 * The plugins to send, which are the same for all remote nodes. They are only resource agents: a remote node runs no
 * fence device, alert sink or arbiter. The times at which resources were created travel with the lock.
 */
function pluginsOf(cib: Element, configuration: Element): ViewMessage {
  const isAgent = ({ kind }: { readonly kind: string }) => kind === "resource-agent";
  const plugins = knownPlugins.get(configuration) ?? {
    type: "plugins",
    lock: [
      ...readPluginLock(cib)
        .plugins.filter(isAgent)
        .map((plugin) => ({ name: lockProperty(plugin.kind, plugin.name), value: lockValue(plugin) })),
      ...creationRecords(cib).map(({ name, pair }) => ({ name, value: pair.attributes["value"] ?? "" })),
    ],
    agents: usedPlugins(resourcesOf(cib) ?? configuration)
      .filter(isAgent)
      .map(({ name }) => name),
  };
  knownPlugins.set(configuration, plugins);
  return plugins;
}

export function attributesOf(cib: Element, nodeId: string): Map<string, string> {
  return nodeAttributes(configurationAt(cib, momentNow()), nodeId, nodeState(cib, nodeId));
}

export class ViewPublisher {
  readonly #node: string;
  readonly #send: (message: ViewMessage) => void;
  #configuration: Element | undefined;
  #transient: Element | undefined;
  /** The last message about each subject, as JSON. */
  readonly #sent = new Map<string, string>();

  constructor(node: string, send: (message: ViewMessage) => void) {
    this.#node = node;
    this.#send = send;
  }

  /** Cheap if nothing concerns the node. */
  changed(cib: Element): void {
    const configuration = childNamed(cib, "configuration");
    const transient = childNamed(remoteState(cib, this.#node), "transient_attributes");
    const isReconfigured = configuration !== this.#configuration;
    if (configuration === undefined || (!isReconfigured && transient === this.#transient)) return;
    this.#configuration = configuration;
    this.#transient = transient;

    const attributes = [...attributesOf(cib, this.#node)].map(([name, value]) => ({ name, value }));
    this.#sendIfNew("attributes", { type: "own-attributes", attributes });
    if (isReconfigured) this.#sendIfNew("plugins", pluginsOf(cib, configuration));
  }

  /**
   * Tells the daemon the names of the parameters that the resource's operations have of their own, if they have
   * changed.
   */
  beforeCall(cib: Element, resource: string): void {
    const subject = `resource ${resource}`;
    const names = [...operationParameterNames(cib, resource)];
    if (names.length > 0 || this.#sent.has(subject))
      this.#sendIfNew(subject, { type: "operation-parameters", resource, names });
  }

  #sendIfNew(subject: string, message: ViewMessage): void {
    const text = JSON.stringify(message);
    if (this.#sent.get(subject) === text) return;
    this.#sent.set(subject, text);
    this.#send(message);
  }
}
