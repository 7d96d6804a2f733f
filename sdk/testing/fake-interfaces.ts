// The fake of `ctx.network`: interfaces with addresses and routes, and other hosts that answer probes.

import { AgentError } from "../errors.ts";
import { type AssignedAddress, isInSubnet, type Network, type NetworkInterface, type Route } from "../network.ts";
import { shortestAddress } from "../standard/net/addresses.ts";

/** An interface of a fake world. A test may change it between calls. */
export interface FakeInterface {
  isUp: boolean;
  hasCarrier: boolean;
  /** With their prefix lengths, such as `192.0.2.1/24`. */
  addresses: string[];
  /** Those of `addresses` that are deprecated. */
  deprecated: string[];
  /** Only those that were written: an address brings no route. */
  routes: Route[];
  /** The hardware addresses of other hosts, by their IP address. */
  neighbours: Record<string, string>;
  /** The addresses that were announced, in order. */
  announced: string[];
}

export function fakeInterface(given: Partial<FakeInterface>): FakeInterface {
  const empty = { addresses: [], deprecated: [], routes: [], neighbours: {}, announced: [] };
  return { isUp: true, hasCarrier: true, ...empty, ...structuredClone(given) };
}

function subnetOf(written: string): Pick<AssignedAddress, "address" | "prefix"> {
  const [address = "", prefix = address.includes(":") ? 128 : 32] = written.split("/");
  return { address: shortestAddress(address), prefix: Number(prefix) };
}

const isSame = (address: string, written: string) => shortestAddress(address) === subnetOf(written).address;
const keyOf = ({ destination, metric, typeOfService = 0 }: Route) => `${destination} ${metric} ${typeOfService}`;

function describe([name, fake]: [string, FakeInterface], at: number): NetworkInterface {
  const subnets = fake.addresses.map(subnetOf);
  const addresses = subnets.map(({ address, prefix }, index) => ({
    address,
    prefix,
    isTentative: false,
    isSecondary:
      !address.includes(":") &&
      subnets.slice(0, index).some((one) => one.prefix === prefix && isInSubnet(address, one)),
    isDeprecated: fake.deprecated.includes(fake.addresses[index] ?? ""),
  }));
  const { isUp, hasCarrier } = fake;
  return { name, index: at + 1, isUp, hasCarrier: isUp && hasCarrier, hasNeighbours: name !== "lo", addresses };
}

export function fakeInterfaces(interfaces: Map<string, FakeInterface>, guard: () => Promise<void>): Network {
  const all = () => guard().then(() => [...interfaces].map(describe));
  const existing = async (device: string): Promise<FakeInterface> => {
    await guard();
    const fake = interfaces.get(device);
    if (fake !== undefined) return fake;
    throw new AgentError("generic", `There is no interface ${device}.`, { systemCode: "ENODEV" });
  };
  const announce = (fake: FakeInterface, addresses: readonly string[]): void => {
    fake.announced.push(...addresses.filter((address) => fake.addresses.some((one) => isSame(address, one))));
  };

  return {
    read: async (device) => (await all()).find(({ name }) => name === device),
    find: async (wanted) =>
      (await all()).filter(({ addresses }) => addresses.some((one) => wanted.some((each) => isInSubnet(each, one)))),
    usedByCluster: () => guard().then(() => []),
    async add(device, addresses, options) {
      const fake = await existing(device);
      for (const { address, prefix, isDeprecated } of addresses) {
        const written = fake.addresses.find((one) => isSame(address, one)) ?? `${address}/${prefix}`;
        if (!fake.addresses.includes(written)) fake.addresses.push(written);
        fake.deprecated = [...fake.deprecated.filter((one) => one !== written), ...(isDeprecated ? [written] : [])];
        if (options?.announce) announce(fake, [address]);
      }
      return undefined;
    },
    async remove(device, addresses) {
      await guard();
      const fake = interfaces.get(device);
      const isKept = (one: string) => !addresses.some((address) => isSame(address, one));
      if (fake) [fake.addresses, fake.deprecated] = [fake.addresses.filter(isKept), fake.deprecated.filter(isKept)];
      return undefined;
    },
    announce: async (device, addresses) => announce(await existing(device), addresses),
    probe: async (device, addresses) =>
      Object.entries((await existing(device)).neighbours)
        .filter(([owned]) => addresses.some((address) => isSame(address, owned)))
        .map(([address, hardwareAddress]) => ({ address, hardwareAddress })),
    routes: async (device, version) =>
      (await existing(device)).routes.filter(({ destination }) => destination.includes(":") === (version === 6)),
    async replaceRoutes(device, routes, removed = []) {
      const fake = await existing(device);
      for (const route of routes) fake.routes = [...fake.routes.filter((one) => keyOf(one) !== keyOf(route)), route];
      fake.routes = fake.routes.filter((one) => !removed.some((route) => keyOf(one) === keyOf(route)));
      return [];
    },
  };
}
