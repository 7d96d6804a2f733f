// An HTTP proxy that only tunnels. Every host name leads to loopback.

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, type Server } from "node:http";
import { connect } from "node:net";
import { pipeline } from "node:stream";
import type { TestContext } from "node:test";

/** Listens on loopback until the test ends, and returns the port. */
export async function listenDuring(t: TestContext, server: Server): Promise<number> {
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => void server.close());

  const address = server.address();
  assert.ok(typeof address === "object" && address !== null);
  return address.port;
}

/** `login` is `USER:PASSWORD`. `targets` lists the tunnels that were requested. */
export async function startProxy(t: TestContext, login: string, server = createServer()) {
  const targets: string[] = [];
  server.on("connect", ({ url = "", headers }, client) => {
    targets.push(url);
    if (headers["proxy-authorization"] !== `Basic ${btoa(login)}`) {
      client.on("error", () => undefined).end("HTTP/1.1 407 Proxy Authentication Required\r\n\r\n");
      return;
    }

    client.write("HTTP/1.1 200 OK\r\n\r\n");
    pipeline(client, connect(Number(url.split(":").at(-1)), "127.0.0.1"), client, () => undefined);
  });
  return { targets, port: await listenDuring(t, server) };
}
