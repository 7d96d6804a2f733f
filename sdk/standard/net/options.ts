// The options of `node:net`. Those of a connection hold for `node:tls` and `node:http` too.

import type { ListenOptions, NetConnectOpts, ServerOpts, SocketConstructorOpts } from "node:net";
import type { TcpRoute } from "../../mod.ts";
import { type OptionTable, refused } from "../options.ts";
import { isIP } from "./addresses.ts";

/** The host always disables Nagle's algorithm, and a connection is too short-lived for keepalive. */
const TUNING = { noDelay: "harmless", keepAlive: "harmless", keepAliveInitialDelay: "harmless" } as const;

/** `dns.ADDRCONFIG`, Node's default. */
const DEFAULT_HINTS = 32;

export const SOCKET: OptionTable<SocketConstructorOpts> = {
  allowHalfOpen: "supported",
  signal: "supported",
  fd: refused("Connect to an address or a path."),
  // They apply only with `fd`.
  readable: "harmless",
  writable: "harmless",
};

export const CONNECT: OptionTable<NetConnectOpts> = {
  ...SOCKET,
  ...TUNING,
  host: "supported",
  port: "supported",
  path: "supported",
  timeout: "supported",
  localAddress: "supported",
  family: "supported",
  // A plugin may not choose its source port, because servers trust a low one as proof of root.
  localPort: refused("The system chooses the source port.", [0]),
  lookup: refused("The node resolves the name. To choose the address, connect to it."),
  hints: refused("Use the option family.", [0, DEFAULT_HINTS]),
  onread: refused("Listen to the event data."),
  // The host tries the addresses of a name in turn.
  autoSelectFamily: "harmless",
  autoSelectFamilyAttemptTimeout: "harmless",
};

export const SERVER: OptionTable<ServerOpts> = {
  ...TUNING,
  allowHalfOpen: "supported",
  pauseOnConnect: "supported",
  highWaterMark: "supported",
};

export const LISTEN: OptionTable<ListenOptions> = {
  host: "supported",
  port: "supported",
  signal: "supported",
  ipv6Only: "supported",
  path: refused("Listen on a TCP port.", [""]),
  // The host accepts every connection at once.
  backlog: "harmless",
  // They concern the workers of node:cluster, and Unix sockets.
  exclusive: "harmless",
  readableAll: "harmless",
  writableAll: "harmless",
};

export interface RouteOptions {
  readonly localAddress?: string | null | undefined;
  readonly family?: number | string | undefined;
}

const FAMILIES: Readonly<Record<string, 4 | 6>> = { 4: 4, 6: 6, IPv4: 4, IPv6: 6 };

/** The options that choose the addresses of a connection to `host`, for `ctx`. */
export function routeOf(host: string, options: RouteOptions): TcpRoute {
  const { localAddress } = options;
  const family = isIP(host) === 0 ? FAMILIES[`${options.family}`] : undefined;
  return {
    ...(localAddress ? { localAddress } : {}),
    ...(family ? { family } : {}),
  };
}
