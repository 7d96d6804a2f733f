// The virtual IPs of a configuration, with their addresses and interfaces.

import { childNamed, type Element } from "../../kernel/cib/element.ts";
import { groupBy } from "../../kernel/objects.ts";
import type { KnownTraits } from "../plugins/schema.ts";
import { traitsOf, traitValues } from "../plugins/traits.ts";
import { valuesOf } from "./attribute-sets.ts";
import { type Configuration, cachedPerConfiguration } from "./configuration.ts";
import {
  agentOf,
  type ConfiguredResource,
  hasParameterRules,
  isDisabled,
  primitivesWith,
  readParameters,
} from "./resources.ts";

function isVirtualIp(agent: string, source: Element | Configuration): boolean {
  const { supplies, addressParameter } = traitsOf(agent, source);
  return supplies === "address" && addressParameter !== undefined;
}

/**
 * True for a virtual IP whose agent is a Systole plugin. Only these get defaults and warnings, so that other agents
 * behave as under Pacemaker.
 */
export function isVirtualIpPlugin(primitive: Element, source: Element | Configuration): boolean {
  return primitive.attributes["provider"] === "systole" && isVirtualIp(agentOf({ config: primitive }), source);
}

export const virtualIpsOf = cachedPerConfiguration((configuration): readonly ConfiguredResource[] =>
  primitivesWith(configuration, (agent) => isVirtualIp(agent, configuration)),
);

/** Where a virtual IP is bound on a node. */
export interface Binding {
  /** Without their prefix lengths. */
  readonly addresses: readonly string[];
  /** The network interface. Undefined if the subnet decides. */
  readonly device: string | undefined;
}

/** The addresses in a resource's parameters, without their prefix lengths. */
export function addressesIn(traits: KnownTraits, parameters: ReadonlyMap<string, string>): string[] {
  return traitValues(traits, "addressParameter", parameters)[0]?.match(/(?<!\S)[^\s/]+/g) ?? [];
}

export function bindingOf(
  resource: ConfiguredResource,
  configuration: Configuration,
  nodeAttributes?: ReadonlyMap<string, string>,
): Binding {
  const traits = traitsOf(agentOf(resource), configuration);
  const parameters = readParameters(resource, { ...configuration.input, nodeAttributes });
  const addresses = addressesIn(traits, parameters);

  // IPaddr2 accepts a label after the interface's name.
  return { addresses, device: traitValues(traits, "interfaceParameter", parameters)[0]?.split(":")[0] || undefined };
}

/** The binding on one node, with the rules of the parameters evaluated for that node. */
export function bindingOn(
  { id, name }: { readonly id: number | string; readonly name: string },
  resource: ConfiguredResource,
  configuration: Configuration,
): Binding {
  const node = childNamed(childNamed(configuration.element, "nodes"), "node", `${id}`);
  const attributes = valuesOf(node, "instance_attributes", configuration.input).set("#uname", name).set("#id", `${id}`);
  return bindingOf(resource, configuration, attributes);
}

/** A spelling by which IPv6 addresses can be compared: in lower case, with "::" expanded, and without leading zeros. */
export function canonicalAddress(address: string): string {
  const [head = [], tail = []] = address.split("::").map((part) => part.split(":").filter((group) => group !== ""));
  const zeros = address.includes("::") ? Array.from({ length: 8 - head.length - tail.length }, () => "0") : [];
  return [...head, ...zeros, ...tail].map((group) => group.toLowerCase().replace(/^0+(?=.)/, "")).join(":");
}

/**
 * Warnings about addresses that a plugin's resource shares with another enabled resource. Equal addresses on different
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
        [resource, first.resource].some(({ config }) => isVirtualIpPlugin(config, configuration)) &&
        (device === undefined || first.device === undefined || device === first.device),
    );
    if (second === undefined) return [];

    const ids = `${first.resource.id} and ${second.resource.id}`;
    return `${ids} have the same address ${first.address}. A stop of one removes it from the other, and two nodes may answer for it. Give one of them another address.`;
  });
});
