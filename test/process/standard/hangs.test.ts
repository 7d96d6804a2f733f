// What the standard APIs cannot do ends with an error, not at the deadline.
//
// The keys of the tables are code, and each runs in the sandbox as one call.

import assert from "node:assert/strict";
import { createServer } from "node:net";
import { test } from "node:test";
import { listen, sandboxed, scratchDirectory } from "./sandboxed.ts";

const path = scratchDirectory();
const silentPort = await listen(createServer());
const endlessPort = await listen(
  createServer((socket) => socket.once("data", () => socket.write("HTTP/1.1 200 OK\r\n\r\nbeginning"))),
);

/** Code by which one call makes the object `kept`, and the ways in which a later call could wait for it. */
const KEPT: Readonly<Record<string, readonly string[]>> = {
  "await after(dial(), 'connect')": [
    "text(kept)",
    "once(kept.destroy(), 'close')",
    "called((done) => kept.end(done))",
    "called((done) => kept.connect(port, host, done))",
    "called((done) => kept.setTimeout(1, done))",
    "once(tls.connect({ socket: kept }), 'secureConnect')",
  ],
  "await listening()": ["once(kept, 'connection')"],
  "await after(dgram.createSocket('udp4').bind(), 'listening')": [
    "once(kept, 'message')",
    "called((done) => kept.close(done))",
  ],
  "http.request(url)": ["once(kept, 'response')", "called(() => kept.end())"],
  "(await once(http.get(url), 'response'))[0]": ["text(kept)", "once(kept.pipe(new PassThrough()), 'finish')"],
  "new WebSocket('ws://127.0.0.1:' + port)": [
    "called((done) => kept.addEventListener('open', done))",
    "called((done) => (kept.onclose = done))",
  ],
  "await after(spawn('cat'), 'spawn')": [
    "once(kept, 'exit')",
    "text(kept.stdout)",
    "called((done) => kept.stdin.write('a', done))",
  ],
  "ctx.$`cat`": ["kept", "kept.text()"],
};

/** Like KEPT, for objects whose later use the node itself refuses. */
const REVOKED: Readonly<Record<string, readonly string[]>> = {
  "await fetch(url)": ["kept.text()"],
  "ctx.$": ["kept`cat`"],
};

/** Code that runs within one call, and the code of its error, or "ok". */
const OUTCOMES: Readonly<Record<string, string>> = {
  "once((await after(dial().destroy(), 'close')).connect(port, host), 'connect')": "unimplemented",
  "once(new net.Socket().destroy().connect(port, host), 'connect')": "unimplemented",
  "once(new tls.TLSSocket().connect(port, host), 'secureConnect')": "unimplemented",
  "once(new tls.TLSSocket(new PassThrough()), 'secure')": "unimplemented",
  "once(http.request(url, { method: 'CONNECT', createConnection: dial }).end(), 'connect')": "unimplemented",
  "called((done) => quiet(net.connect(1, host)).write('a', done))": "ECONNREFUSED",
  "called((done) => quiet(net.connect(1, host)).end('a', done))": "ECONNREFUSED",
  "called((done) => { const socket = dial(); socket.write('a', done); socket.destroy(); })":
    "ERR_SOCKET_CLOSED_BEFORE_CONNECTION",
  "called((done) => quiet(dgram.createSocket('udp6')).send('a', 9, done))": "EBADF",
  "upload(quiet(http.request('http://127.0.0.1:1', { method: 'PUT' }))).catch(() => {})": "ok",
  "listening().then((server) => called((done) => server.close(done).listen(0, host)))": "ok",
  "called((done) => createWriteStream(file, { autoClose: false }).close(done))": "ok",
  "pipeline(['a'], process.stdout)": "ok",
  "called((done) => process.stdout.end(done))": "ok",
};

const kept = { ...KEPT, ...REVOKED };
const step = (name: string, body: string): string => `${JSON.stringify(name)}: async (ctx) => { ${body} }`;
const steps = [
  ...Object.keys(kept).map((make) => step(make, `kept = ${make};`)),
  ...[...new Set(Object.values(kept).flat())].map((wait) => step(wait, `await ${wait};`)),
  ...Object.keys(OUTCOMES).map((work) =>
    step(work, `try { await ${work}; return "ok"; } catch (error) { return error.code; }`),
  ),
];

const agent = sandboxed(
  {
    net: ["127.0.0.1:*/tcp", "0.0.0.0:0/udp", "localhost"],
    listen: ["127.0.0.1:0/tcp"],
    run: ["cat"],
    write: [`${path}/*`],
  },
  `import { spawn } from "node:child_process";
import dgram from "node:dgram";
import dns from "node:dns";
import { once } from "node:events";
import { createWriteStream } from "node:fs";
import http from "node:http";
import net from "node:net";
import { PassThrough } from "node:stream";
import { text } from "node:stream/consumers";
import { pipeline } from "node:stream/promises";
import tls from "node:tls";
const host = "127.0.0.1", port = ${silentPort}, url = "http://127.0.0.1:${endlessPort}", file = "${path}/file";
const after = async (emitter, event) => (await once(emitter, event), emitter);
const called = (start) => new Promise((resolve, reject) => start((error) => (error ? reject(error) : resolve())));
const quiet = (emitter) => emitter.on("error", () => {});
const dial = () => net.connect(port, host);
const listening = () => after(net.createServer().listen(0, host), "listening");
async function upload(request) {
  for (;;) { await called((done) => request.write(new Uint8Array(200_000), done)); await called(setImmediate); }
}
let kept, previous, query, command;
const steps = { ${steps.join(",\n")},
  async replace() { if (previous) quiet(previous).end().destroy(); previous = await after(dial(), "connect"); },
  async query() { await query; query = new Promise((resolve) => dns.lookup("localhost", resolve)); },
  cached: async ({ $ }) => (await (command ??= $({ input: "a" })\`cat\`)).stdout,
};`,
);

for (const [make, waits] of Object.entries(kept))
  for (const wait of waits)
    test(`${wait} fails in a call after ${make}`, async () => {
      await agent.result(make);
      assert.match(await agent.failure(wait), make in KEPT ? /shared between calls/ : /ended|is over/);
    });

for (const [work, outcome] of Object.entries(OUTCOMES))
  test(`${work}: ${outcome}`, async () => assert.equal(await agent.result(work), outcome));

test("a later call may close a socket, and await a DNS query or a finished command", async () => {
  for (const name of ["replace", "query", "cached"]) for (const _ of [1, 2]) await agent.result(name);
});
