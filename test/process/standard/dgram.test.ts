// Tests the grants of node:dgram, and that a socket belongs to one call. parity.test.ts compares its behaviour with
// Node.js.
//
// Each member of `steps` runs in the sandbox as one call. The parameter `port` is the granted port. The fixture has a
// fixed set of parameters, so `url` carries the destination port, and `key` the payload.

import assert from "node:assert/strict";
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { test } from "node:test";
import { sandboxed } from "./sandboxed.ts";

const server = createSocket("udp4");
await once(server.bind(0, "127.0.0.1").unref(), "listening");
const { port } = server.address();

const agent = sandboxed(
  { net: ["127.0.0.1:{port}/udp", "0.0.0.0:0/udp"] },
  `import dgram from "node:dgram";
let kept;
const steps = {
  send({ params }) { (kept = dgram.createSocket("udp4")).send(params.key, Number(params.url), "127.0.0.1"); },
  reuse({ params }) { try { kept.send("reused", Number(params.port)); } catch {} },
  code: ({ params }) => new Promise((done) => dgram.createSocket("udp4").send("denied", Number(params.url), (error) => done(error.code))),
  bind: () => new Promise((done) => dgram.createSocket("udp4").bind(0, "127.0.0.1", done)),
};`,
);

test("only granted datagrams leave, also the last one of a call", async () => {
  const heard = once(server, "message");
  assert.equal(await agent.result("code", { port: 1, url: port }), "EACCES");
  assert.match(await agent.failure("send", { port: 1, url: port, key: "denied" }), /net: \["127.0.0.1:\d+\/udp"\]/);
  assert.match(await agent.failure("bind", { port }), /net: \["127.0.0.1:0\/udp"\]/);
  assert.match(await agent.failure("reuse", { port }), /shared between calls/);
  await agent.result("send", { port, url: port, key: "granted" });

  assert.equal(String((await heard)[0]), "granted");
});
