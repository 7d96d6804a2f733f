// In-memory TCP for the transport kit, and the checks of transports that use it. Like real TCP, it splits and merges
// writes, and it accepts connections and buffers bytes for a process that does not read.

import assert from "node:assert/strict";
import { AgentError } from "../../../errors.ts";
import { findGrant } from "../../../grants/matcher.ts";
import { allowedBy, describeRequest, type GrantRequest } from "../../../grants/requests.ts";
import type { Permissions } from "../../../permissions.ts";
import type { Connection, Endpoint, Listener, TcpClient, TcpServer } from "../../../streams.ts";
import type { TransportConnection, TransportPeer } from "../../../transport.ts";
import { NotChecked, type Rule } from "../finding.ts";

/** Read sizes, used in rotation. */
const CHUNK_BYTES = [1, 2, 7, 1_500, 65_536];

/** A queue with a single reader. */
class Mailbox<Item> {
  readonly items: Item[] = [];
  isEnded = false;
  #wake = (): void => undefined;

  put(item: Item): void {
    this.items.push(item);
    this.#wake();
  }

  end(): void {
    this.isEnded = true;
    this.#wake();
  }

  async ready(): Promise<void> {
    while (this.items.length === 0 && !this.isEnded) {
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
  }
}

function failure(text: string, systemCode: string): AgentError {
  return new AgentError("generic", `${text} (${systemCode}).`, { systemCode });
}

const nameOf = ({ address, port }: Endpoint): string => `${address.replace(/^\[|\]$/g, "")}:${port}`;

export class FakeStreams {
  readonly #listeners = new Map<string, (remote: Endpoint, awake: () => Promise<void>) => Connection>();
  /** By node: resolves when it is resumed. */
  readonly #frozen = new Map<string, Promise<void>>();

  /** `ctx.tcp` of a node whose connections come from `address`. */
  machine(node: string, address: string): TcpClient & TcpServer {
    const awake = async (): Promise<void> => await this.#frozen.get(node);
    return {
      connect: async ({ host, port }) => {
        const name = nameOf({ address: host, port });
        const connect = this.#listeners.get(name);
        if (connect === undefined) throw failure(`${name} cannot be reached`, "ECONNREFUSED");
        return connect({ address, port: 50_000 }, awake);
      },
      listen: async (local) => this.#listen(local, awake),
    };
  }

  /** The node reads and accepts nothing until the returned function is called. */
  freeze(node: string): () => void {
    let thaw = (): void => undefined;
    this.#frozen.set(
      node,
      new Promise((resolve) => {
        thaw = resolve;
      }),
    );
    return () => thaw();
  }

  /** Opens a connection, sends these bytes and ends it, if there is a listener. */
  forge(bytes: Uint8Array, from: Endpoint, to: Endpoint): void {
    const connection = this.#listeners.get(nameOf(to))?.(from, async () => undefined);
    connection?.write(bytes).then(connection.end, () => undefined);
  }

  #listen(local: Endpoint, awake: () => Promise<void>): Listener {
    const name = nameOf(local);
    if (this.#listeners.has(name)) throw failure(`TCP ${name} is used by another program`, "EADDRINUSE");
    const backlog = new Mailbox<Connection>();
    this.#listeners.set(name, (remote, remoteAwake) => {
      const there = new Mailbox<Uint8Array>();
      const back = new Mailbox<Uint8Array>();
      backlog.put({ ...connectionOf(there, back, awake), local, remote });
      return { ...connectionOf(back, there, remoteAwake), local: remote, remote: local };
    });
    return {
      ...local,
      async accept() {
        await backlog.ready();
        await awake();
        return backlog.items.shift();
      },
      close: async () => {
        if (!backlog.isEnded) this.#listeners.delete(name);
        backlog.end();
        for (const connection of backlog.items.splice(0)) await connection.close();
      },
    };
  }
}

function connectionOf(
  incoming: Mailbox<Uint8Array>,
  outgoing: Mailbox<Uint8Array>,
  awake: () => Promise<void>,
): Connection {
  let reads = 0;
  return {
    async read() {
      await incoming.ready();
      await awake();
      const pieces: Uint8Array[] = [];
      for (let room = CHUNK_BYTES[reads++ % CHUNK_BYTES.length] ?? 1; room > 0; ) {
        const first = incoming.items.shift();
        if (first === undefined) break;
        pieces.push(first.subarray(0, room));
        if (first.length > room) incoming.items.unshift(first.subarray(room));
        room -= first.length;
      }
      return pieces.length === 0 ? undefined : new Uint8Array(Buffer.concat(pieces));
    },
    async write(bytes) {
      if (outgoing.isEnded) throw failure("The connection is closed", "EPIPE");
      if (bytes.length > 0) outgoing.put(Uint8Array.from(bytes));
    },
    end: async () => outgoing.end(),
    async close() {
      incoming.items.length = 0;
      incoming.end();
      outgoing.end();
    },
    startTls: () => Promise.reject(failure("The kit's network has no TLS", "ENOTSUP")),
  };
}

/** Enforces the permissions as a node does. */
export function withGrants(
  tcp: TcpClient & TcpServer,
  permissions: Permissions,
  values: Readonly<Record<string, unknown>>,
  onDenied: (text: string) => void,
): TcpClient & TcpServer {
  const check = (request: GrantRequest): void => {
    if (findGrant(permissions, request, values) !== undefined) return;
    const text = `it may not ${describeRequest(request).action}. ${allowedBy(request)}`;
    onDenied(text);
    throw new AgentError("privileges", text);
  };
  return {
    async connect(peer) {
      check({ kind: "net", address: peer.host, port: peer.port, protocol: "tcp" });
      return await tcp.connect(peer);
    },
    async listen(local) {
      check({ kind: "listen", ...local });
      return await tcp.listen(local);
    },
  };
}

interface StreamHarness {
  readonly streams: FakeStreams;
  readonly nodes: readonly TransportPeer[];
  readonly arrivals: { readonly at: string; readonly bytes: Uint8Array }[];
  readonly connection: (index: number) => TransportConnection;
  readonly open: (self: TransportPeer) => Promise<TransportConnection>;
  readonly settle: () => Promise<void>;
}

/** Additional rules for a transport with `permissions.listen`. */
export const STREAM_RULES = {
  reconnects: {
    law: "After a peer has restarted, datagrams must reach it again within 5 seconds.",
    why: "The node could never join the cluster again.",
  },
  "drops-backlog": {
    law: "At most 1 MiB may wait for a peer that does not read, and the other peers must not wait for it.",
    why: "Memory would grow without bound, and the peer would have to read old heartbeats before any new one.",
  },
} as const satisfies Record<string, Rule>;

/** A backoff takes real time. */
const PROBES = 250;
const PROBE_INTERVAL_MS = 20;
const FLOOD_DATAGRAMS = 8_192;
const FLOOD_BYTES = 512;
const MAX_BACKLOG_BYTES = 1024 * 1024;

/** Sends one-byte datagrams from the first node until one arrives. */
async function reaches(
  { connection, arrivals, settle }: StreamHarness,
  to: string,
  mark: number,
  probes = PROBES,
): Promise<boolean> {
  for (let probe = 0; probe < probes; probe += 1) {
    connection(0).send(to, 0, Uint8Array.of(mark));
    await settle();
    if (arrivals.some(({ at, bytes }) => at === to && bytes.length === 1 && bytes[0] === mark)) return true;
    await new Promise((resolve) => setTimeout(resolve, PROBE_INTERVAL_MS));
  }
  return false;
}

/** Another rule requires that the first datagram arrives. */
async function connect(harness: StreamHarness, to: string): Promise<void> {
  if (!(await reaches(harness, to, 1, 1))) throw new NotChecked("The first datagram did not arrive.");
}

export const STREAM_CHECKS: Readonly<Record<keyof typeof STREAM_RULES, (harness: StreamHarness) => Promise<void>>> = {
  async reconnects(harness) {
    const [, peer] = harness.nodes;
    assert.ok(peer);
    await connect(harness, peer.id);
    await harness.connection(1).close();
    for (let count = 0; count < 3; count += 1) {
      harness.connection(0).send(peer.id, 0, Uint8Array.of(2));
      await harness.settle();
    }
    const again = await harness.open(peer);
    const isReached = await reaches(harness, peer.id, 3);
    await again.close();
    assert.ok(isReached, `nothing arrived at ${peer.id} after its restart`);
  },
  async "drops-backlog"(harness) {
    const [, frozen, other] = harness.nodes;
    assert.ok(frozen && other);
    await connect(harness, frozen.id);
    const thaw = harness.streams.freeze(frozen.id);
    for (let count = 0; count < FLOOD_DATAGRAMS; count += 1) {
      harness.connection(0).send(frozen.id, 0, new Uint8Array(FLOOD_BYTES));
      if (count % 64 === 0) await harness.settle();
    }
    assert.ok(await reaches(harness, other.id, 2), `nothing arrived at ${other.id} while ${frozen.id} was frozen`);
    thaw();
    assert.ok(await reaches(harness, frozen.id, 3), `nothing new arrived at ${frozen.id} when it ran again`);
    const oldBytes = harness.arrivals.filter(({ bytes }) => bytes.length === FLOOD_BYTES).length * FLOOD_BYTES;
    assert.ok(oldBytes <= MAX_BACKLOG_BYTES, `${frozen.id} got ${oldBytes} old bytes when it ran again`);
  },
};
