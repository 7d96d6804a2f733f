// The nodes of an imported cluster: names, ids, and an address in each network, from what the file, the machine and `--address` say.

import { isIP } from "node:net";
import { addressOf, type IpVersions, type Machine, nameAmong } from "./machine.ts";

/** A node as a file has it. */
export interface FoundNode {
  readonly line?: number;
  readonly name?: string;
  readonly id?: number;
  readonly votes?: number;
  /** One for each link: an address or a host name; undefined where the file has none. */
  readonly hosts: readonly (string | undefined)[];
}

/** A node as a configuration has it. */
export interface Member {
  readonly id: number;
  readonly name: string;
  readonly votes?: number;
  readonly links: readonly { readonly address: string; readonly port: number }[];
}

/** What `--address` said: the addresses of each node. */
export type GivenAddresses = ReadonlyMap<string, readonly string[]>;

/** What the command line says besides the file. */
export interface ImportWishes {
  /** The program that the file belongs to goes on, or the nodes speak its language, instead of our own transport. */
  readonly keeps: boolean;
  readonly node?: string;
  readonly addresses: GivenAddresses;
  /** Where the result goes, as people are told of it. */
  readonly out: string;
}

export interface Members {
  readonly nodes: readonly Member[];
  readonly gaps: readonly string[];
  /** Links that are left out, because not every node has an address there. */
  readonly droppedLinks: number;
}

/** The port in all examples. It differs from those of Corosync (5405) and Heartbeat (694), so both can be there while you change over. */
export const PORT = 7405;
const MAX_ID = 2 ** 31 - 1;
const NAME = /^[A-Za-z0-9]([A-Za-z0-9._-]{0,62}[A-Za-z0-9])?$/;

function place({ line }: FoundNode): string {
  return line === undefined ? "" : `line ${line}: `;
}

type Addresses = readonly (string | undefined)[];

/** A node of the file without a usable name has that of the option with its address, that of this machine, or its host name there. */
function nameOf(node: FoundNode, addresses: Addresses, given: GivenAddresses, machine: Machine): string | undefined {
  if (node.name !== undefined && NAME.test(node.name)) return node.name;
  const named = [...given].find(([, list]) => list.some((address) => addresses.includes(address)))?.[0];
  if (named !== undefined || node.name !== undefined) return named ?? node.name;
  const first = node.hosts.find((host) => host !== undefined);
  if (machine.addresses.some(({ address }) => address === first)) return machine.hostName;
  return first !== undefined && isIP(first) === 0 ? first : undefined;
}

/** `--address` replaces addresses of the file, in their order. It never removes a network. */
function withGiven(inFile: Addresses, given: readonly string[] = []): Addresses {
  if (given.length >= inFile.length) return given;
  if (given.every((address) => inFile.includes(address))) return inFile;
  return inFile.map((address, at) => given[at] ?? address);
}

/** The value for `--address`, with a placeholder for each address that is not known. */
function addressList(addresses: Addresses): string {
  return addresses.map((address) => address ?? "IP").join(",") || "IP";
}

/** Ids of the file stay. The others get the lowest that are free, in the order of the nodes. */
function idsOf(nodes: readonly FoundNode[]): readonly number[] {
  const fits = (id: number | undefined): id is number => id !== undefined && id >= 1 && id <= MAX_ID;
  const used = new Set(nodes.flatMap(({ id }) => (fits(id) ? [id] : [])));
  let next = 1;
  return nodes.map(({ id }) => {
    if (fits(id)) return id;
    while (used.has(next)) next += 1;
    used.add(next);
    return next;
  });
}

/** Puts the nodes together. What is missing is named with the option that says it. `rings`: how many networks the result must have. */
export async function findMembers(
  found: readonly FoundNode[],
  given: GivenAddresses,
  machine: Machine,
  { versions = [4, 6], rings = 0 }: { readonly versions?: IpVersions; readonly rings?: number } = {},
): Promise<Members> {
  const gaps: string[] = [];
  const named: (FoundNode & { readonly name: string; readonly addresses: Addresses })[] = [];
  for (const node of found) {
    const inFile = await Promise.all(node.hosts.map((host) => host && addressOf(host, versions, machine)));
    const name = nameOf(node, inFile, given, machine);
    if (name === undefined || !NAME.test(name)) {
      gaps.push(nameGap(node, name, inFile));
      continue;
    }
    named.push({ ...node, name, addresses: withGiven(inFile, given.get(name)) });
  }
  const others = [...given].filter(([name]) => !named.some((node) => node.name === name));
  for (const [name, addresses] of others) named.push({ name, addresses, hosts: addresses });
  gaps.push(...named.flatMap((node) => addressGap(node, rings) ?? []));
  const columns = Math.max(0, ...named.map(({ addresses }) => addresses.length));
  const whole = Array.from({ length: columns }, (_, at) => at).filter((at) =>
    named.every(({ addresses }) => addresses[at] !== undefined),
  );
  if (gaps.length === 0 && named.length > 0 && whole.length === 0)
    gaps.push(
      "The nodes have no network in common. Give each node's addresses, in the same order: --address NAME=IP,IP",
    );
  const mixed = whole.find((at) => new Set(named.map(({ addresses }) => isIP(addresses[at] ?? ""))).size > 1);
  if (mixed !== undefined) {
    const list = named.map(({ addresses }) => addresses[mixed]).join(", ");
    gaps.push(
      `One network has both IPv4 and IPv6 addresses (${list}). Give addresses of one version: --address NAME=IP`,
    );
  }
  const ids = idsOf(named);
  const nodes = named.map(({ name, votes, addresses }, index) => ({
    id: ids[index] ?? 0,
    name,
    ...(votes === undefined ? {} : { votes }),
    links: whole.map((at) => ({ address: addresses[at] ?? "", port: PORT })),
  }));
  return { nodes, gaps, droppedLinks: columns - whole.length };
}

function nameGap(node: FoundNode, name: string | undefined, addresses: Addresses): string {
  const how = `Say what "uname -n" prints there: --address NAME=${addressList(addresses)}`;
  if (name !== undefined)
    return `${place(node)}"${name}" cannot be the name of a node (letters, digits, ".", "_" and "-"). ${how}`;
  const host = node.hosts.find((each) => each !== undefined);
  return `${place(node)}The node ${host === undefined ? "without an address" : `with the address ${host}`} has no name. ${how}`;
}

function addressGap(
  node: FoundNode & { readonly name: string; readonly addresses: Addresses },
  rings: number,
): string | undefined {
  const { name, hosts, addresses } = node;
  const known = addresses.filter((address) => address !== undefined).length;
  const host = hosts.find((each, at) => each !== undefined && addresses[at] === undefined);
  if (known >= Math.max(1, rings) && host === undefined) return undefined;
  const why = host === undefined || host === name ? "" : ` (the file has ${host})`;
  const wanted = Array.from({ length: Math.max(rings, addresses.length) }, (_, at) => addresses[at]);
  const what =
    known === 0 ? `The address of ${name}` : `The file has ${wanted.length} networks, and an address of ${name}`;
  return `${place(node)}${what} is not known${why}. Say it: --address ${name}=${known === 0 && rings < 2 ? "IP" : addressList(wanted)}`;
}

/** Which node this machine is: `--node`, or by its host name; else what to say. */
export function ownName(
  wanted: string | undefined,
  nodes: readonly Member[],
  machine: Machine,
): { readonly name: string } | { readonly gap: string } {
  const names = nodes.map(({ name }) => name);
  const byAddress = nodes.find(({ links }) =>
    links.some((link) => machine.addresses.some(({ address }) => address === link.address)),
  );
  const name = nameAmong(wanted ?? machine.hostName, names) ?? (wanted === undefined ? byAddress?.name : undefined);
  if (name !== undefined) return { name };
  const who = wanted === undefined ? `This machine (${machine.hostName})` : `The node ${wanted}`;
  return { gap: `${who} is not among the nodes (${names.join(", ")}). Say which of them it is: --node NAME` };
}
