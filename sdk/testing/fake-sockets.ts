// Sockets of the fake world: UDP, TCP and Unix sockets in memory. TLS is accepted, without encryption.

import type { Udp } from "../context.ts";
import type { Dns } from "../grants/names.ts";
import type { Connection, Endpoint, Listener, TcpClient, TcpServer, TlsSession, UnixClient } from "../streams.ts";
import { fakeDns, type ScriptedNames, scriptedAddresses } from "./fake-dns.ts";
import { type FakeGuard, FakePipe, settle, systemFailure } from "./fake-pipe.ts";
import { type ScriptedWebSocket, serveWebSocket } from "./fake-websocket.ts";
import { unscripted } from "./unscripted.ts";

/** Serves one connection, which is closed when it returns or throws. */
export type ScriptedServer = (connection: Connection) => Promise<void>;

/** The scripted network endpoints. All others are unreachable. */
export interface ScriptedNetwork {
  /** Receivers that never respond, by `ADDRESS:PORT/tcp` or `/udp`. */
  readonly endpoints?: Readonly<Record<string, (bytes: Uint8Array) => void>>;
  /** UDP servers by `ADDRESS:PORT`. Each returns any number of responses to a datagram. */
  readonly peers?: Readonly<Record<string, (bytes: Uint8Array) => readonly Uint8Array[]>>;
  /**
   * TCP servers by `ADDRESS:PORT`, or Unix socket servers by path. Each returns any number of responses to a chunk. It
   * gets an empty chunk on connect; throw then to refuse the connection. The stream ends when the client reads and
   * nothing is pending.
   */
  readonly streams?: Readonly<Record<string, (bytes: Uint8Array) => readonly Uint8Array[]>>;
  /** Servers with full control of the connection, by `ADDRESS:PORT` or Unix socket path. */
  readonly servers?: Readonly<Record<string, ScriptedServer>>;
  /**
   * WebSocket servers by `ADDRESS:PORT`. Each returns any number of responses to a message, and gets undefined when a
   * socket opens.
   */
  readonly webSockets?: Readonly<Record<string, ScriptedWebSocket>>;
  /**
   * DNS records by name and type, such as `{ "db.example": { A: ["192.0.2.1"] } }`. All other names are unknown to
   * `node:dns`.
   */
  readonly names?: ScriptedNames;
}

/** The listeners that the plugin has opened, by `ADDRESS:PORT`. Any context of the same world can connect to them. */
export type FakeListeners = Map<string, (connection: Connection) => void>;

/** The first ephemeral port. */
const FAKE_PORT = 49_152;
const CLIENT: Endpoint = { address: "127.0.0.1", port: FAKE_PORT - 1 };
const CIPHER = "TLS_AES_256_GCM_SHA384";
const SESSION: TlsSession = {
  protocol: "TLSv1.3",
  authorized: true,
  handshake: { cipher: { name: CIPHER, standardName: CIPHER, version: "TLSv1.3" }, chain: [], isChainComplete: false },
};

type Stream = Pick<Connection, "read" | "write" | "end" | "close">;

function fakeUdp(network: ScriptedNetwork, guard: FakeGuard): Udp {
  return {
    async resolve(host) {
      await guard();
      // A peer can be scripted by its name, too.
      const addresses = scriptedAddresses(network.names ?? {}, host);
      return addresses.length === 0 ? [host] : addresses;
    },
    async bind({ port }, receive) {
      await guard();
      return {
        port: port === 0 ? FAKE_PORT : port,
        send(bytes, address, to) {
          network.endpoints?.[`${address}:${to}/udp`]?.(bytes);
          for (const response of network.peers?.[`${address}:${to}`]?.(bytes) ?? []) receive(response, address, to);
        },
        close: async () => undefined,
      };
    },
  };
}

function streamOver(incoming: FakePipe, outgoing: FakePipe): Stream {
  const close = async (): Promise<void> => void (await Promise.all([incoming.end(), outgoing.end()]));
  return { read: incoming.read, write: outgoing.write, end: outgoing.end, close };
}

/** Connects to an entry of `streams` or `endpoints`; undefined if there is neither. */
function answeringStream(network: ScriptedNetwork, name: string): Stream | undefined {
  const respond = network.streams?.[name];
  const receive = network.endpoints?.[`${name}/tcp`];
  if (receive === undefined && respond === undefined) return undefined;
  respond?.(new Uint8Array());
  const waiting: Uint8Array[] = [];
  return {
    async read() {
      // A client may start to read before it writes.
      if (waiting.length === 0) await settle();
      return waiting.shift();
    },
    async write(bytes) {
      receive?.(bytes);
      waiting.push(...(respond?.(bytes) ?? []));
    },
    end: async () => undefined,
    close: async () => undefined,
  };
}

function serving(
  { servers, webSockets }: ScriptedNetwork,
  name: string,
): ((connection: Connection) => void) | undefined {
  const respond = webSockets?.[name];
  const server = servers?.[name] ?? (respond && ((connection: Connection) => serveWebSocket(connection, respond)));
  return server && ((connection) => void server(connection).then(connection.close, connection.close));
}

function listen(listeners: FakeListeners, { address, port: wanted }: Endpoint): Listener {
  let port = wanted === 0 ? FAKE_PORT : wanted;
  while (wanted === 0 && listeners.has(`${address}:${port}`)) port += 1;
  const name = `${address}:${port}`;
  if (listeners.has(name)) throw systemFailure(`Cannot listen on ${name}`, "EADDRINUSE");

  const backlog: Connection[] = [];
  const waiting: ((connection: Connection | undefined) => void)[] = [];
  const arrive = (connection: Connection): void => {
    const accept = waiting.shift();
    if (accept === undefined) backlog.push(connection);
    else accept(connection);
  };
  listeners.set(name, arrive);
  const isOpen = (): boolean => listeners.get(name) === arrive;

  return {
    address,
    port,
    accept: async () =>
      backlog.shift() ?? (isOpen() ? await new Promise((resolve) => void waiting.push(resolve)) : undefined),
    async close() {
      if (isOpen()) listeners.delete(name);
      for (const accept of waiting.splice(0)) accept(undefined);
      await Promise.all(backlog.splice(0).map((connection) => connection.close()));
    },
  };
}

/** The sockets of a call are closed when its signal fires. */
export function fakeSockets(
  network: ScriptedNetwork,
  listeners: FakeListeners,
  guard: FakeGuard,
  signal: AbortSignal,
): { readonly udp: Udp; readonly tcp: TcpClient & TcpServer; readonly unix: UnixClient; readonly dns: Dns } {
  const opened: Pick<Stream, "close">[] = [];
  const keep = <Opened extends Pick<Stream, "close">>(socket: Opened): Opened => {
    if (opened.push(socket) === 1) signal.addEventListener("abort", () => void opened.map((each) => each.close()));
    return socket;
  };

  const startTls = async (): Promise<TlsSession> => SESSION;
  // Connects to the first that exists: a scripted server, a listener on that address, an entry of `streams` or
  // `endpoints`, or a listener on all addresses.
  const reach = (name: string, remote?: Endpoint): Stream | undefined => {
    const anywhere = remote && (listeners.get(`0.0.0.0:${remote.port}`) ?? listeners.get(`:::${remote.port}`));
    const serve = serving(network, name) ?? listeners.get(name);
    const answering = serve === undefined ? answeringStream(network, name) : undefined;
    const accept = serve ?? anywhere;
    if (answering !== undefined || accept === undefined) return answering;

    const up = new FakePipe();
    const down = new FakePipe();
    accept({ ...streamOver(up, down), startTls, local: remote, remote: remote && CLIENT });
    return streamOver(down, up);
  };

  const connect = async (name: string, systemCode: string, remote?: Endpoint): Promise<Connection> => {
    await guard();
    const stream = reach(name, remote);
    if (stream === undefined)
      throw unscripted(systemFailure(`${name} cannot be reached`, systemCode), `${name} in \`servers\``);

    return keep({
      ...stream,
      async read() {
        await guard();
        const bytes = await stream.read();
        signal.throwIfAborted();
        return bytes;
      },
      write: (bytes: Uint8Array) => guard().then(() => stream.write(bytes)),
      end: () => guard().then(stream.end),
      startTls,
      local: remote && CLIENT,
      remote,
    });
  };

  return {
    udp: fakeUdp(network, guard),
    dns: fakeDns(network.names ?? {}, guard),
    tcp: {
      async connect({ host, port, tls }) {
        const connection = await connect(`${host}:${port}`, "ECONNREFUSED", { address: host, port });
        return tls === undefined ? connection : { ...connection, tls: SESSION };
      },
      listen: (local) => guard().then(() => keep(listen(listeners, local))),
    },
    unix: { connect: (path) => connect(path, "ENOENT") },
  };
}
