// The servers that the snippets talk to. They listen on loopback until the end of the file's tests.

import { once } from "node:events";
import { createServer as createHttpServer, type IncomingMessage, type ServerResponse } from "node:http";
import { createServer, type Socket } from "node:net";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { brotliCompressSync, gzipSync } from "node:zlib";
import { startNetworkServers } from "./network-servers.ts";
import { listen } from "./sandboxed.ts";
import type { World } from "./snippets/snippet.ts";

let runningRequests = 0;

const HEADERS = ["X-Twice", "1", "x-twice", "2", "ETag", "a", "ETag", "b", "Set-Cookie", "c", "Set-Cookie", "d"];

const SPECIAL_PATHS: Readonly<Record<string, (response: ServerResponse) => unknown>> = {
  "/headers": (response) => response.writeHead(201, "Made", HEADERS).end(),
  "/brotli": (response) => response.setHeader("content-encoding", "gzip, br").end(brotliCompressSync(gzipSync("text"))),
  "/old": (response) => response.socket?.end("HTTP/1.0 200 OK\r\n\r\n"),
  "/redirect": (response) => response.writeHead(302, { location: "/target" }).end(),
  "/silent": () => undefined,
  "/trailers": (response) => {
    response.writeHead(200, { trailer: "X-Sum" }).addTrailers({ "X-Sum": "1" });
    response.end("text");
  },
  /** Answers with the number of such requests that ran when it arrived, itself included. */
  "/count": async (response) => {
    runningRequests += 1;
    const count = runningRequests;
    await sleep(30);
    runningRequests -= 1;
    response.end(`${count}`);
  },
};

async function describeRequest(request: IncomingMessage, response: ServerResponse): Promise<void> {
  const { method, url = "", headers, headersDistinct, socket } = request;
  const special = SPECIAL_PATHS[url];
  if (special !== undefined) return void special(response);

  const body = await text(request).catch(String);
  response.end(JSON.stringify({ method, url, headers, headersDistinct, body, from: socket.remoteAddress }));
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
  const httpSocketPath = join(directory, "http.sock");
  await once(createHttpServer(describeRequest).listen(httpSocketPath).unref(), "listening");

  return {
    ...(await startNetworkServers(directory)),
    httpSocketPath,
    httpPort: await listen(createHttpServer(describeRequest)),
    tcpPort: await listen(createServer(greetAndEcho)),
    socketPath,
    closedPort: await closedPort(),
  };
}
