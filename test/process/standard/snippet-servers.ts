// The servers that the snippets talk to. They listen on loopback until the end of the file's tests.

import { once } from "node:events";
import { createServer as createHttpServer, type IncomingMessage, type ServerResponse } from "node:http";
import { createServer, type Socket } from "node:net";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { listen } from "./sandboxed.ts";
import type { World } from "./snippets/snippet.ts";

async function describeRequest(request: IncomingMessage, response: ServerResponse): Promise<void> {
  const { method, url, headers, socket } = request;
  response.end(JSON.stringify({ method, url, headers, body: await text(request), from: socket.remoteAddress }));
}

function greetAndEcho(socket: Socket): void {
  socket.on("error", () => undefined).unref();
  socket.write(socket.remoteAddress === undefined ? "\n" : `${socket.remoteAddress} ${socket.remotePort}\n`);
  socket.pipe(socket);
}

async function closedPort(): Promise<number> {
  const server = createServer();
  const port = await listen(server);
  await once(server.close(), "close");
  return port;
}

/** `directory`: for the files of the servers. */
export async function startServers(directory: string): Promise<Omit<World, "directory">> {
  const socketPath = join(directory, "echo.sock");
  await once(createServer(greetAndEcho).listen(socketPath).unref(), "listening");

  return {
    httpPort: await listen(createHttpServer(describeRequest)),
    tcpPort: await listen(createServer(greetAndEcho)),
    socketPath,
    closedPort: await closedPort(),
  };
}
