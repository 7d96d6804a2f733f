// The virtual IPs of a configuration, with their addresses and interfaces.

import { childNamed } from "../../kernel/cib/element.ts";
import { groupBy } from "../../kernel/objects.ts";
import { valuesOf } from "./attribute-sets.ts";
import type { Configuration } from "./configuration.ts";
import { cachedPerConfiguration } from "./configuration.ts";
import {
  agentOf,
  type ConfiguredResource,
  hasParameterRules,
  isDisabled,
  primitivesIn,
  primitivesOf,
  readParameters,
  readResource,
} from "./resources.ts";

export const IP_ADDRESS_AGENT = "ocf:systole:ip-address";

/** The names of the parameters, by agent. */
const PARAMETERS: ReadonlyMap<string, { readonly address: string; readonly device: string }> = new Map([
  [IP_ADDRESS_AGENT, { address: "address", device: "device" }],
  ["ocf:heartbeat:IPaddr2", { address: "ip", device: "nic" }],
  ["ocf:heartbeat:IPaddr", { address: "ip", device: "nic" }],
  ["ocf:heartbeat:IPv6addr", { address: "ipv6addr", device: "nic" }],
]);
const TYPES: ReadonlySet<string | undefined> = new Set([...PARAMETERS.keys()].map((agent) => agent.split(":")[2]));

export const virtualIpsOf = cachedPerConfiguration((configuration): readonly ConfiguredResource[] =>
  (childNamed(configuration.element, "resources")?.children ?? [])
    .filter((top) =>
      primitivesIn(top).some(({ attributes }) => TYPES.has(attributes["type"]) || attributes["template"]),
    )
    .flatMap((top) => primitivesOf(readResource(configuration, top)))
    .filter((resource) => PARAMETERS.has(agentOf(resource))),
);

export interface Binding {
  /** Without their prefix lengths. */
  readonly addresses: readonly string[];
  /** Undefined if the subnet decides. */
  readonly device: string | undefined;
}

export function bindingOf(
  resource: ConfiguredResource,
  { input }: Configuration,
  nodeAttributes?: ReadonlyMap<string, string>,
): Binding {
  const names = PARAMETERS.get(agentOf(resource));
  const parameters = readParameters(resource, { ...input, nodeAttributes });
  const addresses = parameters.get(names?.address ?? "")?.match(/(?<!\S)[^\s/]+/g) ?? [];

  // IPaddr2 accepts a label after the interface's name.
  return { addresses, device: parameters.get(names?.device ?? "")?.split(":")[0] || undefined };
}

/** Under the rules for one node. */
export function bindingOn(
  { id, name }: { readonly id: number; readonly name: string },
  resource: ConfiguredResource,
  configuration: Configuration,
): Binding {
  const node = childNamed(childNamed(configuration.element, "nodes"), "node", `${id}`);
  const attributes = valuesOf(node, "instance_attributes", configuration.input).set("#uname", name).set("#id", `${id}`);
  return bindingOf(resource, configuration, attributes);
}

/** Compares IPv6 addresses whatever their case and their zeros are. */
function canonicalAddress(address: string): string {
  const [head = [], tail = []] = address.split("::").map((part) => part.split(":").filter((group) => group !== ""));
  const zeros = address.includes("::") ? Array.from({ length: 8 - head.length - tail.length }, () => "0") : [];
  return [...head, ...zeros, ...tail].map((group) => group.toLowerCase().replace(/^0+(?=.)/, "")).join(":");
}

/**
 * Warnings about addresses that an `ip-address` shares with another enabled resource. Equal addresses on different
 * interfaces may be in different networks.
 */
export const sharedAddresses = cachedPerConfiguration((configuration): readonly string[] => {
  const uses = virtualIpsOf(configuration)
    .filter((resource) => !isDisabled(resource) && !hasParameterRules(resource, configuration.input.resolve))
    .flatMap((resource) => {
      const { addresses, device } = bindingOf(resource, configuration);
      return addresses.map((address) => ({ resource, address, device }));
    });

  return [...groupBy(uses, ({ address }) => canonicalAddress(address)).values()].flatMap(([first, ...rest]) => {
    if (first === undefined) return [];
    const second = rest.find(
      ({ resource, device }) =>
        resource !== first.resource &&
        [resource, first.resource].map(agentOf).includes(IP_ADDRESS_AGENT) &&
        (device === undefined || first.device === undefined || device === first.device),
    );
    if (second === undefined) return [];

    const ids = `${first.resource.id} and ${second.resource.id}`;
    return `${ids} have the same address ${first.address}. A stop of one removes it from the other, and two nodes may answer for it. Give one of them another address.`;
  });
});
