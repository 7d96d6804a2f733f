// Snippets for node:net.

import { once } from "node:events";
import net, { type AddressInfo, type ListenOptions, type Server, type Socket, type TcpNetConnectOpts } from "node:net";
import { text } from "node:stream/consumers";
import { failureOf, pick, type Snippets, unsupported, type World } from "./snippet.ts";

const host = "127.0.0.1";

function connect({ tcpPort }: World, options: Partial<TcpNetConnectOpts> = {}): Socket {
  return net.connect({ host, port: tcpPort, ...options });
}

/** The client's address as the server saw it, and the echo. */
async function talk(socket: Socket): Promise<string> {
  return (await text(socket.end("echo"))).replace(/ \d+\n/, " ");
}

async function listening(server: Server, options: ListenOptions = {}): Promise<number> {
  await once(server.listen({ host, port: 0, ...options }), "listening");
  return (server.address() as AddressInfo).port;
}

/** Connects once to the server, and closes both afterwards. */
async function withClient<Result>(
  server: Server,
  use: (accepted: Socket, client: Socket) => Result,
  options?: ListenOptions,
) {
  const client = net.connect(await listening(server, options), host);
  const [accepted] = await once(server, "connection");
  try {
    return await use(accepted, client);
  } finally {
    for (const socket of [accepted, client]) socket.on("error", () => undefined).destroy();
    await once(server.close(), "close");
  }
}

export const NET: Snippets = {
  "connect createConnection Socket.connect: host port path": async (world) => [
    await talk(net.createConnection({ host, port: world.tcpPort })),
    await talk(net.connect({ path: world.socketPath })),
  ],
  "connect createConnection Socket.connect: localAddress": (world) =>
    talk(connect(world, { localAddress: "127.0.0.7" })),
  "a source address of another machine": (world) => failureOf(() => talk(connect(world, { localAddress: "::1" }))),
  "connect createConnection Socket.connect: family": async (world) => [
    await talk(connect(world, { host: "localhost", family: 4 })),
    await talk(connect(world, { host: "localhost", family: 6 })).then(String, () => "not over IPv6"),
  ],
  "connect createConnection Socket.connect: noDelay keepAlive keepAliveInitialDelay": (world) =>
    talk(connect(world, { noDelay: false, keepAlive: true, keepAliveInitialDelay: 1_000 })),
  "connect createConnection Socket.connect: autoSelectFamily autoSelectFamilyAttemptTimeout": (world) =>
    talk(connect(world, { host: "localhost", autoSelectFamily: true, autoSelectFamilyAttemptTimeout: 5_000 })),
  "connect createConnection Socket: readable writable": (world) =>
    talk(connect(world, { readable: true, writable: true })),
  "connect createConnection: timeout": async (world) => {
    const socket = connect(world, { timeout: 10 });
    await once(socket, "timeout");
    return [socket.timeout, socket.destroyed, socket.destroy().destroyed];
  },
  "connect createConnection Socket: signal": (world) => {
    const controller = new AbortController();
    const socket = connect(world, { signal: controller.signal }).on("connect", () => controller.abort());
    return failureOf(() => text(socket), "name");
  },
  "connect createConnection Socket Server createServer: allowHalfOpen": async () => {
    const server = net.createServer({ allowHalfOpen: true }, (socket) => {
      socket.resume().on("end", () => setTimeout(() => socket.end("late"), 5));
    });
    const client = net.connect({ host, port: await listening(server), allowHalfOpen: true });
    return [await text(client.end()), client.allowHalfOpen, server.close().listening];
  },
  "connect createConnection Socket.connect: localPort": unsupported((world) => connect(world, { localPort: 1_000 })),
  "connect createConnection Socket.connect: lookup": unsupported((world) =>
    connect(world, { lookup: () => undefined }),
  ),
  "connect createConnection Socket.connect: hints": unsupported((world) => connect(world, { hints: 8 })),
  "connect createConnection Socket.connect: onread": unsupported((world) =>
    connect(world, { onread: { buffer: new Uint8Array(1), callback: () => true } }),
  ),
  "connect createConnection Socket: fd": unsupported(() => new net.Socket({ fd: 3 })),
  "the defaults and settings of a library": (world) => {
    const settings = { localPort: 0, hints: 0, family: 0, lookup: undefined, password: "secret", retries: 3 };
    return talk(connect(world, settings));
  },
  "a listener is called on its socket": (world) =>
    new Promise((resolve) => {
      const socket = net.connect(world.tcpPort, host, function (this: unknown) {
        resolve(this === socket.destroy());
      });
    }),
  "a refused connection": ({ closedPort }) =>
    failureOf(() => talk(net.connect(closedPort, host)), "errno", "syscall", "address", "port"),
  "a reset": unsupported((world) => connect(world).resetAndDestroy()),

  "Socket: connecting pending readyState destroyed timeout bufferSize bytesRead bytesWritten": async ({
    socketPath,
  }) => {
    const fields = [
      "connecting",
      "pending",
      "readyState",
      "destroyed",
      "timeout",
      "bufferSize",
      "bytesRead",
      "bytesWritten",
    ];
    const socket = net.connect(socketPath);
    socket.write("12345");
    const states = [pick(socket, ...fields)];
    await once(socket.end().resume(), "close");
    return [...states, pick(socket, ...fields)];
  },
  "Socket: localAddress localPort localFamily remoteAddress remotePort remoteFamily": async (world) => {
    const socket = connect(world);
    const [greeting] = await once(socket, "data");
    const ends = pick(socket, "localAddress", "localFamily", "remoteAddress", "remotePort", "remoteFamily");
    const isOwnPort = `${greeting}` === `${host} ${socket.localPort}\n`;
    socket.destroy();
    return [ends, isOwnPort];
  },
  "Socket: autoSelectFamilyAttemptedAddresses": unsupported(
    (world) => connect(world, { host: "localhost" }).autoSelectFamilyAttemptedAddresses,
  ),

  "Server createServer: pauseOnConnect highWaterMark noDelay keepAlive keepAliveInitialDelay": () => {
    const options = {
      pauseOnConnect: true,
      highWaterMark: 7,
      noDelay: true,
      keepAlive: true,
      keepAliveInitialDelay: 1,
    };
    return withClient(net.createServer(options), (socket) => [socket.isPaused(), socket.readableHighWaterMark]);
  },
  "Server.listen: host port backlog exclusive ipv6Only readableAll writableAll": () => {
    const options = { backlog: 5, exclusive: true, ipv6Only: false, readableAll: false, writableAll: false };
    return withClient(net.createServer(), (socket) => socket.localAddress, options);
  },
  "Server.listen: signal": async () => {
    const [server, controller] = [net.createServer(), new AbortController()];
    await listening(server, { signal: controller.signal });
    controller.abort();
    await once(server, "close");
    return server.listening;
  },
  "Server.listen: path": unsupported(({ directory }) => net.createServer().listen({ path: `${directory}/socket` })),
  "listening on :: for both families": unsupported(() => net.createServer().listen(0, "::")),
  "Server: connections listening maxConnections": () => {
    const server = Object.assign(net.createServer(), { maxConnections: 1 });
    return withClient(server, async (accepted) => {
      const second = net
        .connect(accepted.localPort ?? 0, host)
        .on("error", () => undefined)
        .resume();
      const [[dropped]] = await Promise.all([
        once(server, "drop"),
        new Promise((resolve) => second.on("close", resolve)),
      ]);
      const count = await new Promise((resolve) => server.getConnections((_, count) => resolve(count)));
      return [dropped.remoteAddress, count, pick(server, "connections", "listening", "maxConnections")];
    });
  },
};
