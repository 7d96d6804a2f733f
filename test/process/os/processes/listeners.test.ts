// The search for listeners, with the kernel's own tables.

import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { connect, createServer } from "node:net";
import { test } from "node:test";
import { findListeners, portsAt } from "../../../../runtime/os/processes/listeners.ts";
import { isVacantPort } from "../../../../runtime/os/processes/vacant-port.ts";
import { freePort } from "../../../free-port.ts";

/** The length of a row in /proc/net/tcp. */
const ROW_BYTES = 150;
/** SERVERS and CONNECTIONS are so large that the rows of each take several reads of the table. */
const SERVERS = 120;
const CONNECTIONS = 300;

const bytesRead = (): number => Number(/^rchar: (\d+)/.exec(readFileSync("/proc/self/io", "utf8"))?.[1]);

test("all listeners are found, without reading the rows of connections", async (t) => {
  const ports: number[] = [];
  while (ports.length < SERVERS) {
    const server = createServer().listen(0, "127.0.0.1");
    t.after(() => server.close());
    await once(server, "listening");
    const address = server.address();
    assert.ok(typeof address === "object" && address !== null);
    ports.push(address.port);
  }

  const searchBytes = async (): Promise<number> => {
    const before = bytesRead();
    const found = new Set((await portsAt("127.0.0.1")).map(({ port }) => port));
    assert.ok(ports.every((port) => found.has(port)));
    return bytesRead() - before;
  };
  const idleBytes = await searchBytes();

  for (let count = 0; count < CONNECTIONS; count += 1) {
    const socket = connect(ports[0] ?? 0, "127.0.0.1");
    t.after(() => socket.destroy());
    await once(socket, "connect");
  }
  // Each connection has two rows.
  assert.ok((await searchBytes()) < idleBytes + CONNECTIONS * ROW_BYTES);
});

for (const host of ["127.0.0.1", "::1", "::ffff:127.0.0.1"])
  test(`a port is vacant only until something listens on it at ${host}`, async (t) => {
    const listen = async (port: number): Promise<void> => {
      const server = createServer().listen(port, host);
      t.after(() => server.close());
      await once(server, "listening");
    };
    await listen(0);
    const port = await freePort();
    assert.equal(isVacantPort(port), true);

    await listen(port);
    assert.equal(isVacantPort(port), false);
    assert.equal((await findListeners([{ protocol: "tcp", host, port }])).length, 1);
  });
