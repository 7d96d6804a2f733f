// In-memory TCP for the transport kit. Like real TCP, it splits and merges writes, and it accepts connections and
// buffers bytes for a process that does not read.

import { AgentError } from "../../../errors.ts";
import { findGrant } from "../../../grants/matcher.ts";
import { allowedBy, describeRequest, type GrantRequest } from "../../../grants/requests.ts";
import type { Permissions } from "../../../permissions.ts";
import type { Connection, Endpoint, Listener, TcpClient, TcpServer } from "../../../streams.ts";
import { systemFailure } from "../../fake-pipe.ts";
import { recordEvidence } from "../evidence.ts";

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
        if (connect === undefined) throw systemFailure(`${name} cannot be reached`, "ECONNREFUSED");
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
    if (connection !== undefined) recordEvidence();
    connection?.write(bytes).then(connection.end, () => undefined);
  }

  #listen(local: Endpoint, awake: () => Promise<void>): Listener {
    const name = nameOf(local);
    if (this.#listeners.has(name)) throw systemFailure(`TCP ${name} is used by another program`, "EADDRINUSE");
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
      if (outgoing.isEnded) throw systemFailure("The connection is closed", "EPIPE");
      if (bytes.length > 0) outgoing.put(Uint8Array.from(bytes));
    },
    end: async () => outgoing.end(),
    async close() {
      incoming.items.length = 0;
      incoming.end();
      outgoing.end();
    },
    startTls: () => Promise.reject(systemFailure("The kit's network has no TLS", "ENOTSUP")),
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
