// Serves a fake device on a real loopback socket, for plugins that run in a real node.

import { createSocket } from "node:dgram";
import { once } from "node:events";
import { createServer as createHttpServer, type IncomingMessage } from "node:http";
import { createServer, type Server, type Socket } from "node:net";
import type { ScriptedFetch } from "../../../sdk/testing/mod.ts";
import type { Outlets } from "./outlets.ts";

const LOOPBACK = "127.0.0.1";

/** A device that responds to each datagram or chunk with any number of others. */
export interface SocketDevice {
  readonly outlets?: Outlets;
  receive(bytes: Uint8Array): readonly Uint8Array[];
}

/** @deprecated Use `SocketDevice`. */
export interface ByteDevice {
  readonly outlets?: Outlets;
  hear(bytes: Uint8Array): readonly Uint8Array[];
}

/** A device with an HTTP API. */
export interface HttpDevice {
  readonly outlets?: Outlets;
  urls(origin: string): Readonly<Record<string, ScriptedFetch>>;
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

/** `hear` comes first: a released subclass of a fake device may override it. */
function respond(device: SocketDevice | ByteDevice, bytes: Uint8Array): readonly Uint8Array[] {
  return "hear" in device ? device.hear(bytes) : device.receive(bytes);
}

/** Serves a device over UDP. It gets a copy of each datagram. */
export async function serveUdp(device: SocketDevice | ByteDevice): Promise<ServedDevice> {
  const socket = createSocket("udp4");
  socket.on("message", (bytes, from) => {
    const responses = respond(device, Uint8Array.from(bytes));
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
export async function serveTcp(device: SocketDevice | ByteDevice): Promise<ServedDevice> {
  const sockets = new Set<Socket>();
  const server = createServer((socket) => {
    sockets.add(socket.on("close", () => sockets.delete(socket)).on("error", () => socket.destroy()));
    socket.on("data", (bytes) => {
      const responses = respond(device, Uint8Array.from(bytes));
      afterDelay(device, () => {
        for (const answer of responses) socket.write(answer);
      });
    });
  });
  return await listening(server, () => {
    for (const socket of sockets) socket.destroy();
  });
}

/** Serves a device over HTTP. */
export async function serveHttp(device: HttpDevice): Promise<ServedDevice> {
  const responses = device.urls("");
  const server = createHttpServer(async (request, response) => {
    const { method = "GET", url = "" } = request;
    const body = await textOf(request);
    const headers = Object.entries(request.headers).map(([name, value]) => [name, String(value)] as const);
    afterDelay(device, () => {
      const scripted = responses[url];
      if (scripted === undefined) {
        response.writeHead(404).end();
        return;
      }
      try {
        const found = scripted({ method, headers: Object.fromEntries(headers), body });
        response.writeHead(found.status ?? 200, found.headers).end(found.text ?? "");
      } catch {
        // A script throws to simulate an unreachable server.
        request.socket.destroy();
      }
    });
  });
  return await listening(server, () => server.closeAllConnections());
}

async function textOf(request: IncomingMessage): Promise<string> {
  const pieces: Buffer[] = [];
  for await (const piece of request) pieces.push(Buffer.from(piece));
  return Buffer.concat(pieces).toString("utf8");
}

async function listening(server: Server, cut: () => void): Promise<ServedDevice> {
  server.listen(0, LOOPBACK);
  await once(server, "listening");
  const bound = server.address();
  if (bound === null || typeof bound === "string") throw new Error("a server that listens has a port");
  return {
    address: LOOPBACK,
    port: bound.port,
    close: () =>
      new Promise((resolve) => {
        server.close(() => resolve());
        cut();
      }),
  };
}
