// Stream sockets for plugins: outgoing TCP, TCP listeners and Unix sockets, each under its own permission. `scope`
// counts them against the limits of the plugin's instance, and closes them when the call ends (../call-scope.ts).

import { lookup } from "node:dns/promises";
import { once } from "node:events";
import { createServer, isIP, type Socket } from "node:net";
import { normalizeHost } from "../../../../sdk/grants/normalize.ts";
import type { Connection, Endpoint, Listener, TcpClient, TcpServer, UnixClient } from "../../../../sdk/mod.ts";
import type { CallScope } from "../call-scope.ts";
import type { Grants, PathGrants } from "../grants.ts";
import { HostConnection } from "./connection.ts";
import { networkFailure } from "./network-failure.ts";
import { dialTcp, dialUnix } from "./sockets.ts";

/** The address to bind. A name that resolves to the wildcard address needs a grant for that address. */
async function localAddress(grants: Grants, { address: written, port }: Endpoint): Promise<string> {
  const bare = written.replace(/^\[|\]$/g, "");
  if (isIP(bare) !== 0) return bare;
  const address = bare === "" ? "0.0.0.0" : (await lookup(bare)).address;
  if (["0.0.0.0", "::"].includes(normalizeHost(address))) grants.check({ kind: "listen", address, port });
  return address;
}

/** Wraps an accepted socket. At the limit, which has been reported, it disconnects the peer and returns undefined. */
function admit(grants: Grants, scope: CallScope, socket: Socket): Connection | undefined {
  const host = socket.remoteAddress ?? "";
  socket.on("error", () => undefined);
  try {
    return new HostConnection(grants, scope, "accepted", { name: `${host}:${socket.remotePort}`, host }).adopt(socket);
  } catch {
    socket.destroy();
    return undefined;
  }
}

async function listen(grants: Grants, scope: CallScope, host: string, port: number): Promise<Listener> {
  const backlog = new Set<Connection>();
  const waiting: ((connection: Connection | undefined) => void)[] = [];
  let isClosed = false;
  const server = createServer({ allowHalfOpen: true, noDelay: true }, (socket) => {
    const connection = admit(grants, scope, socket);
    if (connection === undefined) return;
    const accept = waiting.shift();
    if (accept !== undefined) return accept(connection);
    backlog.add(connection);
    socket.once("close", () => backlog.delete(connection));
  });

  const close = async (): Promise<void> => {
    isClosed = true;
    server.close();
    release();
    for (const accept of waiting.splice(0)) accept(undefined);
    for (const connection of backlog) void connection.close();
    backlog.clear();
  };
  const release = scope.add("listeners", () => void close());

  // A failed accept, such as for lack of descriptors, loses one peer only.
  server.on("error", () => undefined);
  try {
    // A grant for :: does not include the IPv4 addresses.
    await once(server.listen({ host, port, ipv6Only: isIP(host) === 6 }), "listening", {
      signal: scope.signal,
    });
  } catch (error) {
    await close();
    throw error;
  }

  const bound = server.address();
  return {
    address: host,
    port: typeof bound === "object" && bound !== null ? bound.port : port,
    async accept() {
      const [first] = backlog;
      if (first !== undefined) backlog.delete(first);
      return first ?? (isClosed ? undefined : await new Promise((resolve) => void waiting.push(resolve)));
    },
    close,
  };
}

export function grantedTcp(grants: Grants, scope: CallScope): TcpClient & TcpServer {
  return {
    async connect(peer) {
      const { host, port, tls, timeoutMs } = peer;
      const request = { kind: "net", address: host, port, protocol: "tcp" } as const;
      // The host may be an address that an earlier call has found for a permitted name (address-cache.ts).
      await grants.recall?.(request);
      grants.check(request);

      const connection = new HostConnection(grants, scope, "connections", { name: `${host}:${port}`, host });
      return await connection.open((signal) => dialTcp(grants, peer, signal), tls, timeoutMs);
    },
    async listen({ address, port }) {
      grants.check({ kind: "listen", address, port });
      try {
        return await listen(grants, scope, await localAddress(grants, { address, port }), port);
      } catch (error) {
        scope.signal.throwIfAborted();
        throw networkFailure(`${address}:${port}`, error, "cannot be listened on");
      }
    },
  };
}

export function grantedUnix(grants: PathGrants, scope: CallScope): UnixClient {
  return {
    async connect(path) {
      const connection = new HostConnection(grants, scope, "connections", { name: path, host: "localhost" });
      return await connection.open((signal) => dialUnix(grants, path, signal));
    },
  };
}
