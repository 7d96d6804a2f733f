// Builds the XML of test configurations.

import { type ClusterNode, POWER_MARKER } from "./machine.ts";

/** Contents of a test configuration. Every member has a default. */
export interface ConfigurationOptions {
  readonly options?: Readonly<Record<string, string>>;
  /** Elements for <resources> besides the fence device. */
  readonly resources?: string;
  readonly constraints?: string;
  /** Additional parameters of the fence device. */
  readonly power?: Readonly<Record<string, string>>;
  /** The fence device's element, or "" for none. */
  readonly fencing?: string;
  /** Permanent attributes of each node. */
  readonly attributes?: (node: ClusterNode) => Readonly<Record<string, string>>;
  /** The utilization of every node. */
  readonly capacity?: Readonly<Record<string, string>>;
}

/** <nvpair> elements with ids that begin with `owner`. */
export function pairs(owner: string, values: Readonly<Record<string, string>>): string {
  return Object.entries(values)
    .map(([name, value]) => `<nvpair id="${owner}-${name}" name="${name}" value="${value}"/>`)
    .join("");
}

/** A sleeping process as a resource, monitored every `interval`. */
export function dummy(id: string, interval = "1s", inner = ""): string {
  return `<primitive id="${id}" class="ocf" provider="systole" type="dummy">${inner}<operations><op id="${id}-monitor" name="monitor" interval="${interval}" timeout="10s"/></operations></primitive>`;
}

/** A <configuration> for this cluster. By default it has a fence device that really kills, and one dummy `app`. */
export function configuration(
  cluster: { readonly directory: string; readonly nodes: readonly ClusterNode[] },
  contents: ConfigurationOptions = {},
): string {
  const power = pairs("power", { marker: POWER_MARKER, value: `${cluster.directory}/{node}`, ...contents.power });
  const fencing =
    contents.fencing ??
    `<primitive id="power" class="stonith" type="systole:process-power"><instance_attributes id="power-params">${power}</instance_attributes></primitive>`;
  const options = { "stonith-enabled": "true", "no-quorum-policy": "stop", ...contents.options };
  return `<configuration><crm_config><cluster_property_set id="options">${pairs("options", options)}</cluster_property_set></crm_config>
<nodes>${cluster.nodes.map((node) => nodeElement(node, contents)).join("")}</nodes>
<resources>${fencing}${contents.resources ?? dummy("app")}</resources>
<constraints>${contents.constraints ?? ""}</constraints></configuration>`;
}

function nodeElement(node: ClusterNode, { attributes, capacity }: ConfigurationOptions): string {
  const set = (tag: string, owner: string, values: Readonly<Record<string, string>> | undefined): string =>
    values === undefined ? "" : `<${tag} id="${owner}">${pairs(owner, values)}</${tag}>`;

  const { id, name } = node;
  const sets =
    set("instance_attributes", `node-${name}`, attributes?.(node)) + set("utilization", `capacity-${name}`, capacity);
  return `<node id="${id}" uname="${name}">${sets}</node>`;
}
