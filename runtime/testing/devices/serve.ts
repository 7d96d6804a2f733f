// Serves a fake device on a real loopback socket, for plugins that run in a real node.

import { createSocket } from "node:dgram";
import { once } from "node:events";
import { createServer as createHttpServer, type RequestListener } from "node:http";
import { createServer as createHttpsServer } from "node:https";
import { createServer, type Server, type Socket } from "node:net";
import { buffer } from "node:stream/consumers";
import type { ScriptedFetch, ScriptedOrigin } from "../../../sdk/testing/mod.ts";
import type { Outlets } from "./outlets.ts";

const LOOPBACK = "127.0.0.1";

/** A device that responds to each datagram or chunk with any number of others. */
export interface SocketDevice {
  readonly outlets?: Outlets;
  receive(bytes: Uint8Array): readonly Uint8Array[];
}

/** A device with an HTTP API. */
export interface HttpDevice {
  readonly outlets?: Outlets;
  urls(origin: string): Readonly<Record<string, ScriptedFetch>>;
}

/** A device that routes its HTTP requests itself. */
export interface OriginDevice {
  readonly outlets?: Outlets;
  readonly respond: ScriptedOrigin;
}

/** Options of `serveHttp`. */
export interface ServeOptions {
  /** Default 127.0.0.1. */
  readonly address?: string;
  /** Default: a free port. */
  readonly port?: number;
  /** Serves HTTPS with this certificate and key, in PEM. */
  readonly tls?: { readonly cert: string; readonly key: string };
}

/** A listening fake device. */
export interface ServedDevice {
  readonly address: string;
  readonly port: number;
  /** Resolves when the socket is closed. */
  close(): Promise<void>;
}

/** Applies the device's current `delayMs`. */
function afterDelay({ outlets }: Pick<HttpDevice, "outlets">, answer: () => void): void {
  const delayMs = outlets?.faults.delayMs ?? 0;
  if (delayMs > 0) setTimeout(answer, delayMs).unref();
  else answer();
}

/** Serves a device over UDP. It gets a copy of each datagram. */
export async function serveUdp(device: SocketDevice): Promise<ServedDevice> {
  const socket = createSocket("udp4");
  socket.on("message", (bytes, from) => {
    const responses = device.receive(Uint8Array.from(bytes));
    afterDelay(device, () => {
      for (const answer of responses) socket.send(answer, from.port, from.address);
    });
  });
  socket.bind(0, LOOPBACK);
  await once(socket, "listening");
  return {
    address: LOOPBACK,
    port: socket.address().port,
    close: () => new Promise((resolve) => void socket.close(() => resolve())),
  };
}

/** Serves a device over TCP, chunk by chunk. */
export async function serveTcp(device: SocketDevice): Promise<ServedDevice> {
  const sockets = new Set<Socket>();
  const server = createServer((socket) => {
    sockets.add(socket.on("close", () => sockets.delete(socket)).on("error", () => socket.destroy()));
    socket.on("data", (bytes) => {
      const responses = device.receive(Uint8Array.from(bytes));
      afterDelay(device, () => {
        for (const answer of responses) socket.write(answer);
      });
    });
  });
  return await listening(server, () => {
    for (const socket of sockets) socket.destroy();
  });
}

function routerOf(device: HttpDevice): ScriptedOrigin {
  const responses = device.urls("");
  return ({ url, ...request }) => responses[url.href.slice(url.origin.length)]?.(request) ?? { status: 404 };
}

/** Serves a device over HTTP or HTTPS. */
export async function serveHttp(device: HttpDevice | OriginDevice, options: ServeOptions = {}): Promise<ServedDevice> {
  const answer: ScriptedOrigin = "urls" in device ? routerOf(device) : (request) => device.respond(request);
  const scheme = options.tls === undefined ? "http" : "https";

  const listener: RequestListener = async (request, response) => {
    const { method = "GET", url: path = "" } = request;
    const body = (await buffer(request)).toString("utf8");
    const headers = Object.fromEntries(Object.entries(request.headers).map(([name, value]) => [name, String(value)]));
    afterDelay(device, () => {
      try {
        const url = new URL(`${scheme}://${request.headers.host ?? LOOPBACK}${path}`);
        const found = answer({ method, url, headers, body });
        if (found.statusText !== undefined) response.statusMessage = found.statusText;
        response.writeHead(found.status ?? 200, found.headers).end(found.text ?? "");
      } catch {
        // A script throws to simulate an unreachable server.
        request.socket.destroy();
      }
    });
  };

  const server = options.tls === undefined ? createHttpServer(listener) : createHttpsServer(options.tls, listener);
  return await listening(server, () => server.closeAllConnections(), options);
}

async function listening(
  server: Server,
  cut: () => void,
  { address = LOOPBACK, port = 0 }: ServeOptions = {},
): Promise<ServedDevice> {
  server.listen(port, address);
  await once(server, "listening");
  const bound = server.address();
  if (bound === null || typeof bound === "string") throw new Error("a server that listens has a port");
  return {
    address,
    port: bound.port,
    close: () =>
      new Promise((resolve) => {
        server.close(() => resolve());
        cut();
      }),
  };
}
