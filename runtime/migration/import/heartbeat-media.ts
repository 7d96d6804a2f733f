// Matches node names with addresses. An ha.cf lists both, but does not say which belong together.

import { isIP } from "node:net";
import type { WordLine } from "./heartbeat-file.ts";
import { addressOf, type LocalHost, nameAmong } from "./local-host.ts";
import type { FoundNode } from "./members.ts";

/** One network. */
interface Medium {
  readonly device: string;
  /** The addresses of its `ucast` lines. */
  readonly peers: string[];
}

function mediaOf(lines: readonly WordLine[]): readonly Medium[] {
  const media = new Map<string, Medium>();
  const medium = (device: string): Medium => {
    const known = media.get(device) ?? { device, peers: [] };
    media.set(device, known);
    return known;
  };
  for (const { words } of lines) {
    const [directive = "", device, address = ""] = words;
    if (device === undefined) continue;
    if (/^ucast6?$/i.test(directive)) {
      const { peers } = medium(device);
      if (isIP(address) !== 0 && !peers.includes(address)) peers.push(address);
    } else if (/^mcast6?$/i.test(directive)) medium(device);
    else if (/^bcast$/i.test(directive)) for (const each of words.slice(1)) medium(each);
  }
  return [...media.values()];
}

/**
 * The address of each node in one network, where it is certain.
 * @param own The name of this machine's node.
 * @param isFirst Whether this is the first network of the file.
 * @param resolved The addresses to which the node names resolve.
 */
function addressesIn(
  { device, peers }: Medium,
  names: readonly string[],
  own: string | undefined,
  isFirst: boolean,
  local: LocalHost,
  resolved: ReadonlyMap<string, string>,
): ReadonlyMap<string, string> {
  const found = new Map<string, string>();
  const ownAddresses = local.addresses.filter((candidate) => candidate.device === device).map(({ address }) => address);
  const ofThisMachine =
    ownAddresses.find((address) => peers.includes(address)) ?? ownAddresses.find((candidate) => isIP(candidate) === 4);
  if (own !== undefined && ofThisMachine !== undefined) found.set(own, ofThisMachine);

  // A resolved name counts if a ucast line confirms it, or if the first network has no ucast lines.
  for (const name of names) {
    const address = resolved.get(name);
    if (found.has(name) || address === undefined) continue;
    if (peers.includes(address) || (peers.length === 0 && isFirst)) found.set(name, address);
  }

  // If one name and one address are left, they belong together. Failing that, the first network takes resolved names.
  const unmatchedNames = names.filter((name) => !found.has(name));
  const free = peers.filter((address) => ![...found.values()].includes(address));
  const [name] = unmatchedNames;
  const [address] = free;
  if (unmatchedNames.length === 1 && free.length === 1 && name !== undefined && address !== undefined)
    found.set(name, address);
  else if (isFirst && free.length === 0)
    for (const each of unmatchedNames) {
      const known = resolved.get(each);
      if (known !== undefined) found.set(each, known);
    }

  return found;
}

export async function heartbeatNodes(
  lines: readonly WordLine[],
  wanted: string | undefined,
  local: LocalHost,
): Promise<readonly FoundNode[]> {
  const places = new Map<string, number>();
  for (const { line, words } of lines) {
    if (words[0]?.toLowerCase() !== "node") continue;
    for (const name of words.slice(1)) if (!places.has(name.toLowerCase())) places.set(name.toLowerCase(), line);
  }

  // Each machine may list the nodes in another order, but the ids must be the same everywhere.
  const names = [...places.keys()].sort();
  // The host name comes first, because `--node` may name another machine for which the file is generated here.
  const own = nameAmong(local.hostName, names) ?? (wanted === undefined ? undefined : nameAmong(wanted, names));

  const resolved = new Map<string, string>();
  for (const name of names) {
    const address = await addressOf(name, [4, 6], local);
    if (address !== undefined) resolved.set(name, address);
  }

  // An address in a ucast line belongs to that line's network, and to no other.
  const media = mediaOf(lines);
  const networks = media.map((medium, at) => {
    const isElsewhere = (address: string) =>
      !medium.peers.includes(address) && media.some(({ peers }) => peers.includes(address));
    const candidates = new Map([...resolved].filter(([, address]) => !isElsewhere(address)));
    return addressesIn(medium, names, own, at === 0, local, candidates);
  });
  return names.map((name) => ({
    name,
    line: places.get(name) ?? 0,
    hosts: networks.length === 0 ? [resolved.get(name)] : networks.map((addresses) => addresses.get(name)),
  }));
}
