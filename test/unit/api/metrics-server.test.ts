// Idle connections cannot lock Prometheus out.

import assert from "node:assert/strict";
import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { test } from "node:test";
import { openMetricsServer } from "../../../runtime/api/observers/metrics-server.ts";
import { ObserverScope } from "../../../runtime/node/observers.ts";
import { realTimers } from "../../../runtime/os/timers.ts";
import { freePort } from "../../free-port.ts";

test("a request is served while idle connections exceed the connection limit", async (t) => {
  const port = await freePort();
  const server = openMetricsServer(new ObserverScope(realTimers, assert.ifError), {
    at: { address: "127.0.0.1", port },
    compute: async () => "",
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
  assert.equal((await fetch(`http://127.0.0.1:${port}/metrics`)).status, 200);
});
