// Reads the node list of corosync.conf from the daemon's cmap, with keys such as `nodelist.node.0.name`.

import type { CorosyncNode } from "../../../sdk/mod.ts";
import { callDaemon } from "./call-daemon.ts";
import type { Handle, Libraries } from "./libraries.ts";

/** The longest name of a key, with the zero at its end, and the longest value that is read. */
const KEY_BYTES = 256;
const VALUE_BYTES = 1_024;

/** Types of values: corosync/cmap.h. */
const UINT32 = 6;
const STRING = 11;

/** More keys than any list of nodes has. */
const MAX_KEYS = 10_000;

/** Reads the node list. Rejects with AgentError. */
export async function readNodeList({ map }: Pick<Libraries, "map">): Promise<readonly CorosyncNode[]> {
  const handle = new BigUint64Array(1);
  await callDaemon("cmap_initialize", (done) => map.open.async(handle, done));
  const [connection = 0n] = handle;
  try {
    const values = new Map<string, string | number>();
    for (const key of await keysOf(map, connection)) {
      const value = await readValue(map, connection, key);
      if (value !== undefined) values.set(key, value);
    }
    return nodesOf(values);
  } finally {
    await callDaemon("cmap_finalize", (done) => map.close.async(connection, done));
  }
}

async function keysOf(map: Libraries["map"], connection: Handle): Promise<string[]> {
  const iterator = new BigUint64Array(1);
  await callDaemon("cmap_iter_init", (done) => map.iterate.async(connection, "nodelist.node.", iterator, done));
  const keys: string[] = [];
  const name = new Uint8Array(KEY_BYTES);
  const next = (done: (error: unknown, result: number) => void): void =>
    map.next.async(connection, iterator[0] ?? 0n, name, null, null, done);
  while (keys.length < MAX_KEYS && (await callDaemon("cmap_iter_next", next, [NO_SECTIONS])) !== NO_SECTIONS)
    keys.push(textOf(name));
  return keys;
}

/** The result of `cmap_iter_next` at the end of the keys. */
const NO_SECTIONS = 27;
/** Skipped: a deleted key, or a value that exceeds the buffer. */
const SKIPPED_RESULTS = [12, 7];

async function readValue(map: Libraries["map"], connection: Handle, key: string): Promise<string | number | undefined> {
  const value = new Uint8Array(VALUE_BYTES);
  const length = BigUint64Array.of(BigInt(VALUE_BYTES));
  const type = new Int32Array(1);
  const get = (done: (error: unknown, result: number) => void): void =>
    map.get.async(connection, key, value, length, type, done);
  if (SKIPPED_RESULTS.includes(await callDaemon("cmap_get", get, SKIPPED_RESULTS))) return undefined;
  if (type[0] === STRING) return textOf(value);
  return type[0] === UINT32 ? new DataView(value.buffer).getUint32(0, true) : undefined;
}

function textOf(bytes: Uint8Array): string {
  const end = bytes.indexOf(0);
  return new TextDecoder().decode(end < 0 ? bytes : bytes.subarray(0, end));
}

/** Groups the keys by node, sorted by id. Nodes without an id are skipped. */
export function nodesOf(values: ReadonlyMap<string, string | number>): CorosyncNode[] {
  const positions = new Set([...values.keys()].map((key) => key.split(".")[2] ?? ""));
  const nodes: CorosyncNode[] = [];
  for (const position of positions) {
    const at = (key: string) => values.get(`nodelist.node.${position}.${key}`);
    const id = at("nodeid");
    const name = at("name");
    if (typeof id !== "number") continue;
    const addresses: string[] = [];
    for (let link = 0; link < MAX_LINKS; link += 1) {
      const address = at(`ring${link}_addr`);
      if (typeof address === "string") addresses.push(address);
    }
    nodes.push({ id, name: typeof name === "string" ? name : undefined, addresses });
  }
  return nodes.sort((a, b) => a.id - b.id);
}

/** The most links of Corosync's transport knet. */
const MAX_LINKS = 8;
