// Builds the node list of an imported cluster (names, ids and addresses) from the file, the local host and `--address`.

import { isIP } from "node:net";
import { addressOf, type IpVersions, type LocalHost, nameAmong } from "./local-host.ts";

/** A node as the input file describes it. */
export interface FoundNode {
  readonly line?: number;
  readonly name?: string;
  readonly id?: number;
  readonly votes?: number;
  /** An address or host name for each link; undefined where the file has none. */
  readonly hosts: readonly (string | undefined)[];
}

/** A node of the resulting configuration. */
export interface Member {
  readonly id: number;
  readonly name: string;
  readonly votes?: number;
  readonly links: readonly { readonly address: string; readonly port: number }[];
}

/** The values of `--address`, by node. */
export type GivenAddresses = ReadonlyMap<string, readonly string[]>;

export interface ImportRequest {
  /** The existing transport (Corosync or Heartbeat) stays in use. */
  readonly keepsTransport: boolean;
  readonly node?: string;
  readonly addresses: GivenAddresses;
  /** The output path, for messages. */
  readonly out: string;
}

export interface Members {
  readonly nodes: readonly Member[];
  /** What is missing for a complete list: a sentence each, with the option that supplies it. */
  readonly gaps: readonly string[];
  /** The number of links that are omitted because some node has no address there. */
  readonly droppedLinks: number;
}

/**
 * Systole's UDP port. It differs from those of Corosync (5405) and Heartbeat (694), so both stacks can run during a
 * migration.
 */
export const PORT = 7405;
const MAX_ID = 2 ** 31 - 1;
const NAME = /^[A-Za-z0-9]([A-Za-z0-9._-]{0,62}[A-Za-z0-9])?$/;

function place({ line }: FoundNode): string {
  return line === undefined ? "" : `line ${line}: `;
}

type Addresses = readonly (string | undefined)[];

/**
 * A node without a valid name is named by a matching `--address`, by the local host name, or by its host name in the
 * file.
 */
function nameOf(node: FoundNode, addresses: Addresses, given: GivenAddresses, local: LocalHost): string | undefined {
  if (node.name !== undefined && NAME.test(node.name)) return node.name;
  const named = [...given].find(([, list]) => list.some((address) => addresses.includes(address)))?.[0];
  if (named !== undefined || node.name !== undefined) return named ?? node.name;
  const first = node.hosts.find((host) => host !== undefined);
  if (local.addresses.some(({ address }) => address === first)) return local.hostName;
  return first !== undefined && isIP(first) === 0 ? first : undefined;
}

/**
 * Merges a node's addresses from `--address` into those of the file. A list that is at least as long replaces them. A
 * shorter list changes nothing if the file has all its addresses, and otherwise replaces the first ones. So no network
 * is removed.
 */
function withGiven(inFile: Addresses, given: readonly string[] = []): Addresses {
  if (given.length >= inFile.length) return given;
  if (given.every((address) => inFile.includes(address))) return inFile;
  return inFile.map((address, at) => given[at] ?? address);
}

/** The value to suggest for `--address`, with a placeholder for each unknown address. */
function addressList(addresses: Addresses): string {
  return addresses.map((address) => address ?? "IP").join(",") || "IP";
}

/** Keeps the ids of the file, and gives the other nodes the lowest free ones in order. */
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

/** Builds the node list. `rings` is the required number of networks. */
export async function findMembers(
  found: readonly FoundNode[],
  given: GivenAddresses,
  local: LocalHost,
  { versions = [4, 6], rings = 0 }: { readonly versions?: IpVersions; readonly rings?: number } = {},
): Promise<Members> {
  const gaps: string[] = [];
  const named: (FoundNode & { readonly name: string; readonly addresses: Addresses })[] = [];
  for (const node of found) {
    const inFile = await Promise.all(node.hosts.map((host) => host && addressOf(host, versions, local)));
    const name = nameOf(node, inFile, given, local);
    if (name === undefined || !NAME.test(name)) {
      gaps.push(nameGap(node, name, inFile));
      continue;
    }
    named.push({ ...node, name, addresses: withGiven(inFile, given.get(name)) });
  }

  const others = [...given].filter(([name]) => !named.some((node) => node.name === name));
  for (const [name, addresses] of others) named.push({ name, addresses, hosts: addresses });
  gaps.push(...named.flatMap((node) => addressGap(node, rings) ?? []));

  // A network becomes a link only if every node has an address in it.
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
  const how = `Give the name that "uname -n" prints there: --address NAME=${addressList(addresses)}`;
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
  return `${place(node)}${what} is not known${why}. Give it: --address ${name}=${known === 0 && rings < 2 ? "IP" : addressList(wanted)}`;
}

/** Identifies the local node by `--node`, the host name or an address. */
export function ownName(
  wanted: string | undefined,
  nodes: readonly Member[],
  local: LocalHost,
): { readonly name: string } | { readonly gap: string } {
  const names = nodes.map(({ name }) => name);
  const byAddress = nodes.find(({ links }) =>
    links.some((link) => local.addresses.some(({ address }) => address === link.address)),
  );
  const name = nameAmong(wanted ?? local.hostName, names) ?? (wanted === undefined ? byAddress?.name : undefined);
  if (name !== undefined) return { name };
  const who = wanted === undefined ? `This machine (${local.hostName})` : `The node ${wanted}`;
  return { gap: `${who} is not among the nodes (${names.join(", ")}). Select one of them: --node NAME` };
}
