// Runs the example agents of docs/plugins/daemon-agents.md through the conformance kit, with fake servers.
// test/interop/real-service/ runs them with the real programs.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { createFakeWorld, type FakeWorld, type TruthfulService, testResourceAgent } from "systole/sdk/testing";
import { ROOT, readPage } from "../docs/pages.ts";
import dnsmasq from "../interop/real-service/daemons/dnsmasq.ts";
import memcached from "../interop/real-service/daemons/memcached.ts";
import mosquitto from "../interop/real-service/daemons/mosquitto.ts";

const files = { "/etc/mosquitto/mosquitto.conf": "", "/etc/dnsmasq.conf": "" };

/** A fake server. The kit calls `busy` to make it refuse the login, or report too many connections. */
function server(port: number, replies: Record<"healthy" | "login" | "connections", string>): TruthfulService {
  let reply = replies.healthy;
  const serve = (request: Uint8Array) => {
    if (world.daemon() === undefined) throw new Error("connection refused");
    return request.length === 0 || reply === "" ? [] : [Buffer.from(reply)];
  };
  const world: FakeWorld = createFakeWorld({ files, streams: { [`127.0.0.1:${port}`]: serve } });

  return {
    world,
    state: () => (world.daemon() === undefined ? "stopped" : "running"),
    busy(how) {
      reply = replies[how];
    },
  };
}

testResourceAgent(memcached, {
  world: () =>
    server(11211, {
      healthy: "VERSION 1.6\r\n",
      login: "CLIENT_ERROR unauthenticated\r\n",
      connections: "ERROR Too many open connections\r\n",
    }),
});

testResourceAgent(mosquitto, {
  world: () => server(1883, { healthy: "\x20\x02\x00\x00", login: "\x20\x02\x00\x05", connections: "" }),
});

testResourceAgent(dnsmasq, {
  parameters: { address: "192.0.2.10" },
  world: () => createFakeWorld({ files, commands: { dnsmasq: () => ({}) } }),
});

test("the manual shows each of them, in at most 25 lines", () => {
  for (const { spec } of [memcached, mosquitto, dnsmasq]) {
    const source = readFileSync(join(ROOT, `test/interop/real-service/daemons/${spec.name}.ts`), "utf8");
    assert.ok(readPage("docs/plugins/daemon-agents.md").text.includes(source), spec.name);
    assert.ok(source.split("\n").length <= 25, spec.name);
  }
});
