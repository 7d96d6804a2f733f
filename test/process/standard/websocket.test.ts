// Tests the global WebSocket in the sandbox: against Deno's server, where it must behave like the client of Node.js
// (undici), and against scripted bytes.
//
// Each member of `steps` runs in the sandbox as one call. The step `events` returns the messages and errors, then the
// close code and `wasClean`.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { join } from "node:path";
import { after, test } from "node:test";
import { WebSocket } from "undici";
import { findDeno } from "../../../runtime/plugin-host/sandbox/program.ts";
import { acceptValue } from "../../../sdk/standard/websocket/frames.ts";
import { eventually } from "../../eventually.ts";
import { listen, sandboxed, scratchDirectory, selfSigned } from "./sandboxed.ts";

const directory = scratchDirectory();
const identity = selfSigned(directory, "server");

/** A server that greets with the query and a header, and then echoes. It prints its plain and its secure port. */
const SERVER = `function handler(request) {
  const greeting = new URL(request.url).search + " " + request.headers.get("x-token");
  const { socket, response } = Deno.upgradeWebSocket(request, request.headers.has("sec-websocket-protocol") ? { protocol: "b" } : {});
  socket.onopen = () => socket.send(greeting);
  socket.onmessage = ({ data }) => (data === "close" ? socket.close(4001, "as asked") : socket.send(data));
  return response;
}
const serve = (more) => Deno.serve({ hostname: "127.0.0.1", port: 0, onListen() {}, ...more }, handler).addr.port;
console.log(JSON.stringify([serve({}), serve(${JSON.stringify(identity)})]));`;

writeFileSync(join(directory, "server.js"), SERVER);
const server = spawn(`${findDeno()}`, ["run", "--no-config", "--allow-net=127.0.0.1", "server.js"], {
  cwd: directory,
  env: { DENO_DIR: directory, DENO_NO_UPDATE_CHECK: "1", NO_COLOR: "1" },
  stdio: ["ignore", "pipe", "inherit"],
});
after(() => server.kill());
const [port, securePort] = JSON.parse(String(await once(server.stdout, "data")));

/**
 * A conversation with SERVER that returns all it has seen. It is text, because it runs in Node.js and in the sandbox.
 */
const CONVERSATION = `async (WebSocket, port) => {
  const next = (type) => new Promise((resolve) => socket.addEventListener(type, resolve, { once: true }));
  const thrown = (work) => { try { work(); } catch (error) { return error.name; } };
  const socket = new WebSocket("http://127.0.0.1:" + port + "/a?b=c", { protocols: ["a", "b"], headers: { "x-token": "t" } });
  const seen = [socket.readyState, socket.url, socket.binaryType, thrown(() => socket.send("early")), thrown(() => socket.close(1001))];
  seen.push(thrown(() => new WebSocket("ftp://127.0.0.1")), thrown(() => new WebSocket(socket.url, ["a", "a"])));
  socket.onopen = () => seen.push(socket.readyState === WebSocket.OPEN, socket.protocol, socket.extensions);
  const { data, origin } = await next("message");
  seen.push(data, origin);
  for (const length of [0, 125, 126, 65535, 65536, 300000]) {
    socket.send("x".repeat(length));
    seen.push((await next("message")).data.length);
  }
  socket.send(new Blob(["é"]));
  seen.push(await (await next("message")).data.text());
  socket.binaryType = "arraybuffer";
  socket.send(Uint8Array.of(1, 2, 3).subarray(1));
  seen.push([...new Uint8Array((await next("message")).data)]);
  socket.send("close");
  const { code, reason, wasClean } = await next("close");
  return [...seen, code, reason, wasClean, socket.readyState === socket.CLOSED];
}`;

const agent = sandboxed(
  { net: ["127.0.0.1:{port}/tcp"] },
  `const events = (socket, seen = []) => new Promise((resolve) => {
  socket.onmessage = ({ data }) => seen.push(data);
  socket.onerror = ({ error }) => seen.push(error.code ?? "error");
  socket.onclose = ({ code, wasClean }) => resolve([...seen, code, wasClean]);
});
const open = ({ params }, path = "") => new WebSocket("ws://127.0.0.1:" + params.port + "/" + path);
const opened = (socket) => new Promise((resolve) => socket.addEventListener("open", () => resolve(socket)));
let kept;
const steps = {
  converse: ({ params }) => (${CONVERSATION})(globalThis.WebSocket, params.port),
  events: (ctx) => events(open(ctx, ctx.params.path)),
  denied: () => events(new WebSocket("ws://127.0.0.1:1")),
  early: (ctx) => { const socket = open(ctx); socket.close(); return events(socket); },
  secure({ params }) {
    const socket = new WebSocket("wss://127.0.0.1:" + params.port, { tls: { ca: params.ca } });
    socket.addEventListener("message", () => socket.close(1000));
    return events(socket);
  },
  throws: (ctx) => new Promise(() => { open(ctx).onmessage = () => { throw new Error("in a listener"); }; }),
  keep: async (ctx) => { kept = await opened(open(ctx, "wait")); kept.send("last"); },
  reuse: () => kept.send("again"),
};`,
);

/** The frames that the server sends after the handshake, by path. */
const SCRIPTS: Readonly<Record<string, string>> = {
  // A character across two fragments, with a ping between them.
  fragments: "0101c3 890170 8001a9 880203e8",
  "not-utf-8": "8101ff",
  masked: "818000000000",
  "no-first-fragment": "8000",
  "too-large": "827f0000010000000000",
  "invalid-code": "880203ed",
  cut: "8105aa",
  wait: "",
};

/** The opcode and payload of each short frame that a client has sent, once it has disconnected. */
const heard = new Map<string, string[]>();

function describeFrames(bytes: Buffer): string[] {
  if (bytes.length === 0) return [];
  const end = 6 + (bytes.readUInt8(1) & 127);
  const payload = bytes.subarray(6, end).map((byte, at) => byte ^ bytes.readUInt8(2 + (at % 4)));
  return [`${bytes.readUInt8(0) & 15} ${Buffer.from(payload).toString("hex")}`, ...describeFrames(bytes.subarray(end))];
}

const scriptedPort = await listen(
  createServer((socket) =>
    socket.once("data", (request) => {
      const [, path = "", key = ""] = /^GET \/(\S*).*sec-websocket-key: (\S+)/s.exec(String(request)) ?? [];
      const accept = path in SCRIPTS ? acceptValue(key) : "wrong";
      const head = `HTTP/1.1 101 OK\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Accept: ${accept}\r\n\r\n`;
      socket.write(Buffer.concat([Buffer.from(head), Buffer.from(SCRIPTS[path]?.replaceAll(" ", "") ?? "", "hex")]));
      if (path === "cut") socket.end();

      const pieces: Buffer[] = [];
      socket.on("data", (piece) => pieces.push(piece));
      socket.on("close", () => heard.set(path, describeFrames(Buffer.concat(pieces))));
    }),
  ),
);

async function framesHeard(path: string): Promise<string[] | undefined> {
  await eventually(() => heard.has(path), `the client of ${path} has disconnected`);
  return heard.get(path);
}

test("a conversation goes as with the WebSocket of Node.js", async () => {
  const expected = await new Function(`return ${CONVERSATION}`)()(WebSocket, port);
  assert.deepEqual(await agent.result("converse", { port }), expected);
});

test("wss verifies the server", async () => {
  assert.deepEqual(await agent.result("secure", { port: securePort, ca: identity.cert }), [" null", 1000, true]);
  assert.deepEqual(await agent.result("secure", { port: securePort }), ["DEPTH_ZERO_SELF_SIGNED_CERT", 1006, false]);
});

test("fragments are joined, and pings and a close are answered", async () => {
  assert.deepEqual(await agent.result("events", { port: scriptedPort, path: "fragments" }), ["é", 1000, true]);

  // A pong (opcode 10) with the ping's payload, and a close (opcode 8) with the code 1000.
  assert.deepEqual(await framesHeard("fragments"), ["10 70", "8 03e8"]);
});

test("invalid data fails the connection, and the server is told why", async () => {
  const told = { "not-utf-8": 1007, masked: 1002, "no-first-fragment": 1002, "too-large": 1009, "invalid-code": 1002 };
  for (const [path, code] of Object.entries({ ...told, cut: undefined, "wrong-accept": undefined })) {
    assert.deepEqual(await agent.result("events", { port: scriptedPort, path }), ["error", 1006, false], path);
    assert.deepEqual(await framesHeard(path), code === undefined ? [] : [`8 0${code.toString(16)}`], path);
  }
  assert.deepEqual(await agent.result("early", { port }), ["error", 1006, false]);
});

test("a socket needs its grant, and belongs to one call", async () => {
  assert.deepEqual(await agent.result("denied", { port }), ["EACCES", 1006, false]);
  assert.match(await agent.failure("throws", { port }), /in a listener/);

  await agent.result("keep", { port: scriptedPort });
  assert.deepEqual(await framesHeard("wait"), [`1 ${Buffer.from("last").toString("hex")}`]);
  assert.match(await agent.failure("reuse", { port: scriptedPort }), /shared between calls/);
});
