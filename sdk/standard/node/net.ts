// `node:net`: TCP under `permissions.net` and `permissions.listen`, Unix sockets under `permissions.unix`.

import { unavailable } from "../errors.ts";
import { isIP, isIPv4, isIPv6 } from "../net/addresses.ts";
import { Server } from "../net/server.ts";
import { connectArguments, Socket } from "../net/socket.ts";

export function connect(...args: unknown[]): Socket {
  return new Socket(connectArguments(args).options).connect(...args);
}

export function createServer(...args: ConstructorParameters<typeof Server>): Server {
  return new Server(...args);
}

export const BlockList = unavailable("net.BlockList", "The permissions decide which addresses a plugin reaches.");

export { connect as createConnection, isIP, isIPv4, isIPv6, Server, Socket };
export default { connect, createConnection: connect, createServer, isIP, isIPv4, isIPv6, BlockList, Server, Socket };
