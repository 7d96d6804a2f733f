// Idle connections cannot lock Prometheus out.

import assert from "node:assert/strict";
import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { test } from "node:test";
import { openMetricsServer } from "../../../runtime/api/metrics-server.ts";
import { Statistics } from "../../../runtime/node/statistics.ts";
import { freePort } from "../../free-port.ts";

test("a request is served while idle connections exceed the connection limit", async (t) => {
  const port = await freePort();
  const report = () => Promise.reject(new Error("no node"));
  const server = openMetricsServer({
    at: { address: "127.0.0.1", port },
    report,
    statistics: new Statistics(),
    log: { write: () => {} },
  });
  const idle: Socket[] = [];
  t.after(() => {
    for (const socket of idle) socket.destroy();
    server.close();
  });
  for (let count = 0; count < 100; count += 1) {
    const socket = connect(port, "127.0.0.1").on("error", () => {});
    idle.push(socket);
    await once(socket, "connect");
    if (count % 2 === 0) socket.write("GET /metr");
  }
  // The server has requested the report, which this test does not provide.
  assert.equal((await fetch(`http://127.0.0.1:${port}/metrics`)).status, 500);
});
