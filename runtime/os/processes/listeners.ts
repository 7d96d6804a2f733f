// Finds the sockets of this network namespace that occupy an address. Source: proc_net(5).

import { lookup } from "node:dns/promises";
import { open } from "node:fs/promises";
import { isIPv6, SocketAddress } from "node:net";
import { endianness } from "node:os";
import { basename, dirname } from "node:path";
import type { ListenAddress } from "../../../sdk/mod.ts";
import { systemCode } from "../errors.ts";
import { visibleFacts } from "../files/resource-files.ts";
import { isVacantPort } from "./vacant-port.ts";

export interface Listener {
  /** The socket's name, as in a link in /proc/PID/fd: `socket:[INODE]`. */
  readonly socket: string;
  /** The address that was searched for. */
  readonly address: ListenAddress;
  readonly bound: ListenAddress;
  /**
   * How `bound` relates to `address`. `wider`: `bound` is a wildcard that covers `address`. `narrower`: the reverse.
   */
  readonly overlap: "exact" | "wider" | "narrower";
}

/** The state, in the kernel's tables, of a TCP socket that listens and of a UDP socket that is not connected. */
const STATES = { tcp: "0A", udp: "07" };
/** Inode and path of a socket that accepts connections or datagrams. */
const UNIX_ROW = /^\S+ \S+ \S+ (?:00010000 \S+|\S+ 0002) \S+ +(\d+) (\/.*)$/gm;

/** The state of a TCP socket that does not listen, after its two addresses. */
const CONNECTION_ROW = /^ *\d+: \S+ \S+ (?!0A)\w\w /m;

/**
 * Reads a table of sockets. This is asynchronous, because the table has a row for each connection. For TCP, the
 * connections follow the listeners, and are left unread. A kernel without IPv6 lacks some tables.
 */
async function readTable(name: string): Promise<string> {
  const file = await open(`/proc/self/net/${name}`).catch((error: unknown) => {
    if (!name.endsWith("6") || systemCode(error) !== "ENOENT") throw error;
  });
  if (file === undefined) return "";

  try {
    if (!name.startsWith("tcp")) return await file.readFile("utf8");

    for (let table = ""; ; ) {
      const { buffer, bytesRead } = await file.read();
      const rows = buffer.toString("latin1", 0, bytesRead);
      table += rows;
      if (rows === "" || CONNECTION_ROW.test(rows)) return table;
    }
  } finally {
    await file.close();
  }
}

/** For both IP versions. */
async function readTables(protocol: keyof typeof STATES): Promise<string> {
  return (await Promise.all([readTable(protocol), readTable(`${protocol}6`)])).join("\n");
}

function canonical(address: string): string {
  if (!isIPv6(address)) return address;
  return new SocketAddress({ address, family: "ipv6" }).address.replace(/^::ffff:(?=.*\.)/, "");
}

/** The kernel prints 32-bit words in the machine's byte order. */
function parseHost(hex: string): string {
  const bytes = Buffer.from(hex, "hex");
  if (endianness() === "LE") bytes.swap32();
  return bytes.length === 4 ? bytes.join(".") : canonical(bytes.toString("hex").replace(/.{4}(?!$)/g, "$&:"));
}

/** The tables do not show IPV6_V6ONLY, so `::` counts for IPv4 too. */
function covers(wide: string, narrow: string): boolean {
  return wide === narrow || wide === "::" || (wide === "0.0.0.0" && !isIPv6(narrow));
}

async function ipListeners(address: Extract<ListenAddress, { port: number }>): Promise<Listener[]> {
  const { protocol, host, port } = address;
  if (protocol === "tcp" && isVacantPort(port)) return [];

  const hexPort = port.toString(16).toUpperCase().padStart(4, "0");
  const row = new RegExp(`^ *\\d+: (\\w+):${hexPort} \\S+ ${STATES[protocol]}(?: +\\S+){5} +(\\d+)`, "gm");
  const rows = [...(await readTables(protocol)).matchAll(row)];
  if (rows.length === 0) return [];

  const resolved = await lookup(host.replace(/^\[|\]$/g, ""), { all: true });
  const hosts = resolved.map((result) => canonical(result.address));
  return rows.flatMap(([, hex = "", inode]): Listener[] => {
    const bound = parseHost(hex);
    const isCovering = hosts.some((wanted) => covers(bound, wanted));
    const overlaps = isCovering || hosts.some((wanted) => covers(wanted, bound));
    const overlap = hosts.includes(bound) ? "exact" : isCovering ? "wider" : "narrower";
    return overlaps ? [{ socket: `socket:[${inode}]`, address, bound: { ...address, host: bound }, overlap }] : [];
  });
}

/** Compares the directories, because the socket's file may have been deleted. */
async function isSamePath(bound: string, wanted: string): Promise<boolean> {
  if (bound === wanted) return true;
  if (basename(bound) !== basename(wanted)) return false;

  const directory = await visibleFacts(dirname(wanted));
  return directory !== undefined && directory.identity === (await visibleFacts(dirname(bound)))?.identity;
}

async function unixListeners(address: Extract<ListenAddress, { path: string }>): Promise<Listener[]> {
  const found: Listener[] = [];
  for (const [, inode, path = ""] of (await readTable("unix")).matchAll(UNIX_ROW))
    if (await isSamePath(path, address.path))
      found.push({ socket: `socket:[${inode}]`, address, bound: address, overlap: "exact" });
  return found;
}

export async function findListeners(addresses: readonly ListenAddress[]): Promise<Listener[]> {
  const found: Listener[] = [];
  for (const address of addresses)
    found.push(...(await (address.protocol === "unix" ? unixListeners(address) : ipListeners(address))));
  return found;
}

/** The ports that accept connections or datagrams to an IP address. */
export async function portsAt(address: string, protocol: keyof typeof STATES = "tcp") {
  const row = new RegExp(`^ *\\d+: (\\w+):(\\w+) \\S+ ${STATES[protocol]}(?: +\\S+){5} +(\\d+)`, "gm");
  const rows = [...(await readTables(protocol)).matchAll(row)];
  const wanted = canonical(address);

  return rows.flatMap(([, host = "", port = "", inode]) => {
    const bound = parseHost(host);
    const listener = { socket: `socket:[${inode}]`, port: Number.parseInt(port, 16), isExact: bound === wanted };
    return covers(bound, wanted) ? listener : [];
  });
}

/** The UDP sockets that are connected to this port, each with the address of its peer. */
export async function connectedSockets(port: number): Promise<{ socket: string; peer: string }[]> {
  const hexPort = port.toString(16).toUpperCase().padStart(4, "0");
  const row = new RegExp(`^ *\\d+: \\S+ (\\w+):${hexPort} \\S+(?: +\\S+){5} +(\\d+)`, "gm");
  const rows = [...(await readTables("udp")).matchAll(row)];
  return rows.map(([, host = "", inode]) => ({ socket: `socket:[${inode}]`, peer: parseHost(host) }));
}

/** All sockets of the protocol that listen. */
export async function listeningSockets(
  protocol: ListenAddress["protocol"] = "tcp",
): Promise<Pick<Listener, "socket">[]> {
  const isUnix = protocol === "unix";
  const row = isUnix ? UNIX_ROW : new RegExp(`^ *\\d+: \\S+ \\S+ ${STATES[protocol]}(?: +\\S+){5} +(\\d+)`, "gm");
  const table = await (isUnix ? readTable(protocol) : readTables(protocol));
  return [...table.matchAll(row)].map(([, inode]) => ({ socket: `socket:[${inode}]` }));
}
