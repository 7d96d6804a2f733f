// Derives the effective settings of a corosync.conf: nodes, failure detection time and quorum options.

import { given } from "../../kernel/objects.ts";
import type { CorosyncFile, Entry } from "./corosync-file.ts";
import { lineError } from "./findings.ts";
import type { IpVersions } from "./local-host.ts";
import type { FoundNode } from "./members.ts";

/** The default token timeout, by major version of Corosync. Source of all defaults: corosync.conf(5), votequorum(5). */
const TOKEN_MS = { 2: 1_000, 3: 3_000 } as const;
const TOKEN_COEFFICIENT_MS = 650;
/** The range of `detectionTimeoutMs`. */
const DETECTION_MS = { least: 50, most: 300_000 } as const;

/** Keys that indicate Corosync 2. Version 3 also accepts them, so they count only if no key matches `NEW_IN_3`. */
const VERSION_2_KEYS = ["totem.rrp_mode", "totem.interface.ringnumber"];
const NEW_IN_3 = /^(system\.|totem\.(link_mode|crypto_model|knet_|interface\.(linknumber|knet_)))/;

const IP_VERSIONS: ReadonlyMap<string, IpVersions> = new Map([
  ["ipv4", [4]],
  ["ipv6", [6]],
  ["ipv4-6", [4, 6]],
  ["ipv6-4", [6, 4]],
]);

/** The keys that must be whole numbers. An invalid value would silently change the meaning of the result. */
const NUMBERS = ["totem.token", "totem.token_coefficient", "quorum.votes", "nodelist.node.quorum_votes"];
const RING_ADDRESS = /^nodelist\.node\.ring([0-7])_addr$/;

export interface CorosyncSettings {
  readonly nodes: readonly FoundNode[];
  /** The file has a nodelist. */
  readonly listed: boolean;
  /** The major version of Corosync for which the file seems to be written. */
  readonly generation: 2 | 3;
  /** The numbers of the rings in which every node has an address. */
  readonly wholeRings: readonly number[];
  /** The number of networks. */
  readonly rings: number;
  readonly ipVersions: IpVersions;
  /** The effective token timeout, including `coefficientMs`. */
  readonly detectionMs: number;
  /** What Corosync adds to the token timeout for the nodes beyond two. */
  readonly coefficientMs: number;
  /** The file configures a quorum device. */
  readonly hasDevice: boolean;
  /** `two_node` is on and applies: there are two nodes with one vote each, and no quorum device. */
  readonly twoNode: boolean;
  /** The sum of the nodes' votes. */
  readonly votes: number;
  /** The value of a key. If the key is repeated, the last value wins. */
  value(path: string): string | undefined;
  isOn(path: string): boolean;
}

/** Corosync's spellings of true. */
export function isOn(value: string | undefined): boolean {
  return value !== undefined && /^(1|yes|on|true)$/i.test(value);
}

export function wholeNumber(value: string | undefined): number | undefined {
  return value !== undefined && /^\d{1,10}$/.test(value) ? Number(value) : undefined;
}

/** The ring number of a `ringN_addr` key. */
export function ringOf({ path }: Entry): number | undefined {
  const number = RING_ADDRESS.exec(path)?.[1];
  return number === undefined ? undefined : Number(number);
}

function refuseWrongValues({ entries }: CorosyncFile): void {
  for (const { line, path, key, value } of entries) {
    if (value === "") continue;
    if (NUMBERS.includes(path) && wholeNumber(value) === undefined)
      throw lineError(line, `"${key}" must be a whole number. Correct it.`);
    if (path === "totem.ip_version" && !IP_VERSIONS.has(value.toLowerCase()))
      throw lineError(line, `"${key}" must be one of ${[...IP_VERSIONS.keys()].join(", ")}. Correct it.`);
  }
}

/** Before version 3, each ring is an `interface` section, and the nodes need not list their addresses in it. */
function interfaceCount({ entries }: CorosyncFile): number {
  return new Set(entries.filter(({ path }) => path === "totem.interface.bindnetaddr").map(({ section }) => section))
    .size;
}

/** The nodes of the nodelist. `rings` are the sorted ring numbers in use, which need not be consecutive. */
function nodesOf(
  { openings, entries }: CorosyncFile,
  rings: readonly number[],
  defaultVotes: number | undefined,
): FoundNode[] {
  return openings
    .filter(({ path }) => path === "nodelist.node")
    .map(({ line, section }) => {
      const nodeEntries = entries.filter((entry) => entry.section === section);
      const value = (key: string) =>
        nodeEntries.find((entry) => entry.path === `nodelist.node.${key}`)?.value || undefined;
      const hosts = rings.map((ring) => value(`ring${ring}_addr`));
      const name = value("name");
      const id = wholeNumber(value("nodeid"));
      const votes = wholeNumber(value("quorum_votes")) ?? defaultVotes;
      return { line, hosts, ...given({ name, id, votes: votes === 1 ? undefined : votes }) };
    });
}

/**
 * `namedNodes` is the number of nodes on the command line, for a file without a nodelist. `keepsTransport` means that
 * Corosync stays in use, which implies version 3.
 * @throws with the line of a value that Corosync would refuse.
 */
export function corosyncSettings(file: CorosyncFile, namedNodes: number, keepsTransport: boolean): CorosyncSettings {
  refuseWrongValues(file);

  const last = new Map(file.entries.map((entry: Entry) => [entry.path, entry.value]));
  const value = (path: string): string | undefined => last.get(path);

  const used = [...new Set(file.entries.flatMap((entry) => (entry.value === "" ? [] : (ringOf(entry) ?? []))))].sort();
  const nodes = nodesOf(file, used, wholeNumber(value("quorum.votes")));
  const wholeRings = used.filter((_, at) => nodes.every(({ hosts }) => hosts[at] !== undefined));
  const count = nodes.length === 0 ? namedNodes : nodes.length;

  const multicast = value("totem.transport") === undefined && last.has("totem.interface.bindnetaddr");
  const transport = value("totem.transport");
  const isNew = keepsTransport || transport === "knet" || file.entries.some(({ path }) => NEW_IN_3.test(path));
  const generation = !isNew && (multicast || VERSION_2_KEYS.some((path) => last.has(path))) ? 2 : 3;
  const hasRedundantRing = generation === 2 && value("totem.rrp_mode") !== "none";

  // As in Corosync, the token timeout grows by the coefficient for each node beyond two.
  const coefficientMs =
    nodes.length >= 3
      ? (nodes.length - 2) * (wholeNumber(value("totem.token_coefficient")) ?? TOKEN_COEFFICIENT_MS)
      : 0;
  const tokenMs = wholeNumber(value("totem.token")) || TOKEN_MS[generation];

  const hasDevice = file.openings.some(({ path }) => path === "quorum.device");
  const votes = nodes.reduce((sum, node) => sum + (node.votes ?? 1), 0) || count;

  return {
    nodes,
    listed: nodes.length > 0,
    generation,
    wholeRings,
    rings: Math.max(wholeRings.length, hasRedundantRing ? interfaceCount(file) : 0),
    ipVersions:
      IP_VERSIONS.get(value("totem.ip_version")?.toLowerCase() ?? "") ??
      (generation === 2 || transport === "udp" ? [4] : [6, 4]),
    detectionMs: Math.min(DETECTION_MS.most, Math.max(DETECTION_MS.least, tokenMs + coefficientMs)),
    coefficientMs,
    hasDevice,
    twoNode: isOn(value("quorum.two_node")) && count === 2 && votes === 2 && !hasDevice,
    votes,
    value,
    isOn: (path) => isOn(value(path)),
  };
}
