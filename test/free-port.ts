// Ports for programs that a test starts later, or starts again.

import { randomInt } from "node:crypto";
import { createSocket } from "node:dgram";
import { type EventEmitter, once } from "node:events";
import { createServer } from "node:net";

/** Below the ports of the demo, and below those that the kernel gives to any other socket meanwhile. */
const PORTS = [12_000, 20_000] as const;

const isBound = (socket: EventEmitter): Promise<boolean> =>
  once(socket, "listening").then(
    () => true,
    (error: NodeJS.ErrnoException) => (error.code === "EADDRINUSE" ? false : Promise.reject(error)),
  );

async function isFree(socket: EventEmitter & { close(done: () => void): unknown }): Promise<boolean> {
  const wasBound = await isBound(socket);
  await new Promise<void>((done) => socket.close(() => done()));
  return wasBound;
}

/** A port that is free for UDP and TCP on all addresses. No other test gets it until this process exits. */
export async function freePort(): Promise<number> {
  for (;;) {
    const port = randomInt(...PORTS);
    // An abstract socket is a lock that ends with its process.
    if (!(await isBound(createServer().listen(`\0systole-test-port-${port}`).unref()))) continue;
    if ((await isFree(createSocket("udp4").bind(port))) && (await isFree(createServer().listen(port, "0.0.0.0"))))
      return port;
  }
}
