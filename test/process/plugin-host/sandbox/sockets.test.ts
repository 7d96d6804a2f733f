// Connections, listeners and streamed HTTP through the real sandbox, against real servers on loopback and on Unix
// sockets.
//
// `plugin.add` defines a scenario that runs inside the sandbox, and returns a function that calls it. `outcome` gives
// "ok", an error code, or "denied" with the missing permission (scenarios.ts).

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { linkSync, mkdirSync, readFileSync, symlinkSync } from "node:fs";
import { createServer as createHttp, type RequestListener } from "node:http";
import { createServer as createHttps } from "node:https";
import { connect, createServer, type Server, type Socket } from "node:net";
import { join } from "node:path";
import { after, test } from "node:test";
import { createServer as createTls, TLSSocket } from "node:tls";
import { listenForGroups } from "../../../../runtime/api/listen.ts";
import { eventually } from "../../../eventually.ts";
import { sandboxedPlugin } from "./scenarios.ts";

const LIMIT = { timeout: 300_000 };
const plugin = sandboxedPlugin({
  net: ["127.0.0.1:{port}/tcp"],
  listen: ["127.0.0.1:0/tcp", "127.0.0.1:{port}/tcp"],
  unix: ["{directory}/run/*"],
});
const urlOnly = sandboxedPlugin({ net: ["http://127.0.0.1:{port}/api/*", "https://127.0.0.1:{port}/api/*"] });

const servers: Server[] = [];
const open = new Set<Socket>();
after(() => {
  for (const socket of open) socket.destroy();
  for (const server of servers) server.close();
});

/** Listens on loopback and returns the port, or listens on the Unix socket `path`. */
async function serve(server: Server, path?: string): Promise<number> {
  servers.push(server);
  server.on("connection", (socket) => {
    open.add(socket.on("error", () => undefined).on("close", () => open.delete(socket)));
  });
  await once(server.listen(path === undefined ? { host: "127.0.0.1", port: 0 } : { path }), "listening");
  return Number(Object(server.address()).port);
}

const echo = (): Server => createServer({ allowHalfOpen: true }, (socket) => socket.pipe(socket));
const allClosed = (): Promise<unknown> => eventually(() => open.size === 0, "the connections are closed");

/** A key and a self-signed certificate for db.test, which both the server and the client use. */
function credentials(): { key: string; cert: string } {
  const directory = plugin.directory();
  const command =
    "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 -subj /CN=db.test -addext subjectAltName=DNS:db.test -keyout key -out cert";
  execFileSync("openssl", command.split(" "), { cwd: directory, stdio: "ignore" });
  return { key: readFileSync(join(directory, "key"), "utf8"), cert: readFileSync(join(directory, "cert"), "utf8") };
}

const halfClose = plugin.add(async ({ tcp, params: { port } }, { bytes, text, outcome }) => {
  const connection = await tcp.connect({ host: "127.0.0.1", port });
  const large = new Uint8Array(3_000_000).map((_, at) => at % 251);
  const writes = [connection.write(large), connection.write(bytes("end")), connection.end()];
  const answer = await text(connection);
  await Promise.all(writes);
  const same = answer === `${Buffer.from(large).toString("latin1")}end`;
  return [same, connection.remote, await outcome(connection.write(bytes("x")))];
});

test("writes of any length arrive in order, and the response is read after a half close", LIMIT, async () => {
  const port = await serve(echo());
  assert.deepEqual(await halfClose({ port }), [true, { address: "127.0.0.1", port }, "EPIPE"]);
});

const secure = plugin.add(async ({ tcp, params: { port, input } }, { text, outcome }) => {
  const [key = "", cert = ""] = input;
  const attempt = (tls: object) => tcp.connect({ host: "127.0.0.1", port, tls });
  const mutual = await attempt({ ca: cert, serverName: "db.test", key, cert, alpn: ["sql"] });
  const unverified = await attempt({ verify: false });
  return [
    [await text(mutual), mutual.tls?.authorized, mutual.tls?.alpn, mutual.tls?.certificate === cert],
    [await text(unverified), unverified.tls?.authorized],
    await outcome(attempt({ serverName: "db.test" })),
    await outcome(attempt({ ca: cert })),
    await outcome(attempt({ verify: false, pinSha256: "00" })),
    (await outcome(attempt({ key: "no key", cert }))).slice(0, 8),
  ];
});

test("TLS with a client certificate, a server name and ALPN; the trace shows no key", LIMIT, async () => {
  const { key, cert } = credentials();
  const options = { key, cert, ca: cert, requestCert: true, rejectUnauthorized: false, ALPNProtocols: ["sql"] };
  const port = await serve(
    createTls(options, (socket) =>
      socket.on("error", () => undefined).end(`${socket.authorized} ${Object(socket).servername}`),
    ),
  );
  assert.deepEqual(await secure({ port, input: [key, cert] }), [
    ...[
      ["true db.test", true, "sql", true],
      ["false false", false],
    ],
    ...["DEPTH_ZERO_SELF_SIGNED_CERT", "ERR_TLS_CERT_ALTNAME_INVALID", "ERR_TLS_CERT_PIN_MISMATCH", "ERR_OSSL"],
  ]);
  assert.match(JSON.stringify(plugin.trace), /db\.test/);
  assert.doesNotMatch(JSON.stringify(plugin.trace), /BEGIN/);
});

const startTls = plugin.add(async ({ tcp, params: { port, input } }, { bytes, outcome }) => {
  const connection = await tcp.connect({ host: "127.0.0.1", port });
  await connection.write(bytes("STARTTLS"));
  await connection.read();
  const waiting = connection.read();
  const upgraded = connection.startTls({ ca: input[0] ?? "", serverName: "db.test" });
  const written = connection.write(bytes("secret"));
  await Promise.all([upgraded, written]);
  const answer = new TextDecoder().decode(await waiting);
  return [answer, await outcome(connection.startTls())];
});

test("STARTTLS: a pending read gets the first decrypted bytes", LIMIT, async () => {
  const { key, cert } = credentials();
  const server = createServer((plain) =>
    plain.once("data", () => {
      plain.write("S");
      const socket = new TLSSocket(plain, { isServer: true, key, cert });
      socket
        .on("error", () => undefined)
        .on("close", () => plain.destroy())
        .pipe(socket);
    }),
  );
  assert.deepEqual(await startTls({ port: await serve(server), input: [cert] }), ["secret", "EINVAL"]);
  await allClosed();
});

const impatient = plugin.add(async ({ tcp, params: { port } }, { outcome }) =>
  outcome(tcp.connect({ host: "127.0.0.1", port, tls: {}, timeoutMs: 50 })),
);

test("connecting gives up after its timeout, also in the handshake", LIMIT, async () => {
  assert.equal(await impatient({ port: await serve(createServer((socket) => socket.resume())) }), "ETIMEDOUT");
  await allClosed();
});

const pending = plugin.add(async ({ tcp, params: { port } }, { bytes }) => {
  const connection = await tcp.connect({ host: "127.0.0.1", port });
  const reads = Array.from({ length: 3_000 }, () => connection.read());
  await tcp.listen({ address: "127.0.0.1", port: 0 });
  await connection.write(bytes("x"));
  await connection.end();
  return (await Promise.all(reads)).filter((one) => one !== undefined).length;
});

test("pending reads do not block the write that they wait for", LIMIT, async () => {
  assert.equal(await pending({ port: await serve(echo()) }), 1);
});

const exhaust = plugin.add(async ({ tcp, params: { port } }, { outcome }) => {
  const count = async (times: number, attempt: () => Promise<unknown>) => {
    const outcomes = await Promise.all(Array.from({ length: times }, () => outcome(attempt())));
    return ["ok", "EAGAIN"].map((kind) => outcomes.filter((one) => one === kind).length);
  };
  return [
    await count(130, () => tcp.connect({ host: "127.0.0.1", port })),
    await count(10, () => tcp.listen({ address: "127.0.0.1", port: 0 })),
  ];
});

test(
  "connections and listeners beyond the limit are refused, and the next call has all of them again",
  LIMIT,
  async () => {
    const port = await serve(echo());
    for (const _ of [1, 2]) {
      // The numbers that succeed and that are refused: of the connections, then of the listeners.
      assert.deepEqual(await exhaust({ port }), [
        [128, 2],
        [8, 2],
      ]);
      await allClosed();
    }
  },
);

const listens = plugin.add(async ({ tcp, params: { port } }, { bytes, text, outcome }) => {
  const taken = await outcome(tcp.listen({ address: "127.0.0.1", port }));
  const listener = await tcp.listen({ address: "127.0.0.1", port: 0 });
  const report = await tcp.connect({ host: "127.0.0.1", port });
  await report.write(bytes(`${listener.port}`));
  const accepted = await listener.accept();
  const next = listener.accept();
  await listener.close();
  return [
    taken,
    accepted && (await text(accepted)),
    String(await next),
    await outcome(tcp.listen({ address: "127.0.0.2", port: 0 })),
  ];
});

test("a listener accepts until it is closed, on granted addresses only", LIMIT, async () => {
  const server = createServer((socket) =>
    socket.once("data", (port) => connect(Number(port), "127.0.0.1").end("hello")),
  );
  assert.deepEqual(await listens({ port: await serve(server) }), [
    "EADDRINUSE",
    "hello",
    "undefined",
    'denied listen: ["127.0.0.2:0/tcp"]',
  ]);
});

const waits = plugin.add(async ({ tcp, params: { port } }) => (await tcp.connect({ host: "127.0.0.1", port })).read());

test("a cancelled call loses its connection", LIMIT, async () => {
  const controller = new AbortController();
  const server = echo().on("connection", () => controller.abort(new Error("The deadline has passed.")));
  await assert.rejects(waits({ port: await serve(server) }, controller.signal), /deadline/);
  await allClosed();
});

const unix = plugin.add(async ({ unix, http, params: { directory } }, { bytes, text, outcome }) => {
  const connection = await unix.connect(`${directory}/run/echo`);
  await connection.write(bytes("hello"));
  await connection.end();
  const names = ["run/none", "other", "run/../other", "run/link", "run/control", "run/alias"];
  return [
    await text(connection),
    await text(await http.request("http://docker/version", { socketPath: `${directory}/run/http` })),
    ...(await Promise.all(names.map((name) => outcome(unix.connect(`${directory}/${name}`))))),
    await outcome(http.request("http://docker/", { socketPath: `${directory}/run/control` })),
  ];
});

test("Unix sockets: no link leads out of the grant, and no grant opens the node's control socket", LIMIT, async () => {
  const directory = plugin.directory();
  const at = (name: string): string => join(directory, name);
  mkdirSync(at("run"));
  await serve(echo(), at("run/echo"));
  await serve(echo(), at("other"));
  await serve(
    createHttp(({ headers, url }, response) => response.end(`${headers.host} ${url}`)),
    at("run/http"),
  );
  const control = echo();
  servers.push(control);
  await listenForGroups([], { server: control, path: at("run/control"), warn: assert.fail });
  symlinkSync(at("other"), at("run/link"));
  linkSync(at("run/control"), at("run/alias"));
  const denied = `denied unix: ["${at("other")}"]`;
  assert.deepEqual(await unix({ directory }), [
    "hello",
    "docker /version",
    "ENOENT",
    denied,
    denied,
    "ELOOP",
    ...Array(3).fill("denied always"),
  ]);
});

const requests: string[] = [];
const api: RequestListener = (request, response) => {
  requests.push(request.url ?? "");
  if (request.url === "/api/cut")
    response.writeHead(200, { "content-length": 10 }).write("half", () => response.destroy());
  else if (request.url === "/api/endless") response.write("first");
  else if (request.url !== "/api/silent") {
    const { "content-length": length = "chunked", "x-twice": twice = "" } = request.headers;
    response.writeHead(201, "Made", ["Set-Cookie", "a=1", "Set-Cookie", "b=2", "X-Seen", `${length} ${twice}`]);
    request.pipe(response);
  }
};

const bodies = urlOnly.add(async ({ http, params: { port } }, { text }) => {
  const url = `http://127.0.0.1:${port}/api/echo`;
  const large = new Uint8Array(3_000_000).map((_, at) => at % 251);
  async function* streamed() {
    yield large.subarray(0, 5);
    yield large.subarray(5);
  }
  const results: unknown[] = [];
  for (const body of [large.subarray(0, 300), large, streamed()]) {
    const response = await http.request(url, {
      method: "PUT",
      body,
      headers: [
        ["X-Twice", "a"],
        ["X-Twice", "b"],
      ],
    });
    const echoed = await text(response);
    const same = echoed === Buffer.from(body instanceof Uint8Array ? body : large).toString("latin1");
    results.push([
      response.status,
      response.statusText,
      same,
      ...response.headers.slice(0, 3).map((pair) => pair.join(": ")),
    ]);
  }
  return results;
});

test("HTTP with binary and streamed bodies both ways, and repeated headers", LIMIT, async () => {
  const expected = (length: string) => [
    201,
    "Made",
    true,
    "set-cookie: a=1",
    "set-cookie: b=2",
    `x-seen: ${length} a, b`,
  ];
  assert.deepEqual(await bodies({ port: await serve(createHttp(api)) }), ["300", "3000000", "chunked"].map(expected));
});

const broken = urlOnly.add(async ({ http, params: { port } }, { bytes, text, outcome }) => {
  const base = `http://127.0.0.1:${port}/api`;
  const [early, late] = [new AbortController(), new AbortController()];
  const silent = outcome(http.request(`${base}/silent`, { signal: early.signal }));
  const endless = await http.request(`${base}/endless`, { signal: late.signal });
  await endless.read();
  const reading = outcome(endless.read());
  early.abort(new Error("early"));
  late.abort(new Error("late"));
  async function* failing() {
    yield bytes("some");
    throw new Error("no more");
  }
  // Unread responses count against no limit.
  for (let count = 0; count < 70; count += 1) await http.request(`${base}/echo`);
  return [
    ...[await silent, await reading, await outcome(http.request(`${base}/cut`).then(text))],
    await outcome(http.request(`${base}/silent`, { method: "POST", body: failing() })),
  ];
});

test("an aborted request and a truncated response are errors, never a short body", LIMIT, async () => {
  assert.deepEqual(await broken({ port: await serve(createHttp(api)) }), ["early", "late", "ECONNRESET", "no more"]);
  await allClosed();
});

const reset = urlOnly.add(async ({ http, params: { port } }, { text, outcome }) => {
  const response = await http.request(`http://127.0.0.1:${port}/api/first`);
  await response.read();
  await outcome(http.request(`http://127.0.0.1:${port}/api/second`));
  return await outcome(text(response));
});

test("a response without a length is complete only if its connection closes cleanly", LIMIT, async () => {
  let first: Socket | undefined;
  const server = createServer((socket) =>
    socket.once("data", () => {
      if (first === undefined) socket.write("HTTP/1.1 200 OK\r\n\r\nsome");
      else for (const one of [first, socket]) one.resetAndDestroy();
      first = socket;
    }),
  );
  assert.equal(await reset({ port: await serve(server) }), "ECONNRESET");
});

const confined = urlOnly.add(
  async ({ http, fetch, tcp, unix, params: { port, directory } }, { bytes, text, outcome }) => {
    const url = `http://127.0.0.1:${port}/api/echo`;
    const second = bytes("GET /admin HTTP/1.1\r\nHost: h\r\n\r\n");
    async function* streamed() {
      yield second;
    }
    const attempts = [
      () => tcp.connect({ host: "127.0.0.1", port }),
      () => tcp.listen({ address: "127.0.0.1", port }),
      () => unix.connect(`${directory}/s`),
      () => http.request(url, { socketPath: `${directory}/s` }),
      () => http.request(`http://127.0.0.1:${port}/admin`),
      () => http.request(url, { headers: [["Host", "other.test"]] }),
      () => fetch(url.replace("http", "https"), { tls: { serverName: "other.test" } }),
      () => http.request(url, { method: "connect" }),
      () => http.request(url, { headers: [["Upgrade", "websocket"]] }),
      () => http.request(url, { headers: [["Content-Length", "0"]], body: second }),
      () => http.request(url.replace("echo", "silent"), { headers: [["Content-Length", "0"]], body: streamed() }),
      () => http.request(url, { headers: [["X", "a\r\n\r\nGET /admin HTTP/1.1"]] }),
      () => http.request(url, { headers: [["Connection", "keep-alive"]], body: second }).then(text),
    ];
    const outcomes: string[] = [];
    for (const attempt of attempts) outcomes.push((await outcome(attempt())).replace(`${port}`, "PORT"));
    return outcomes;
  },
);

test("a URL grant opens no socket, no listener, no other host and no second request", LIMIT, async () => {
  assert.deepEqual(await confined({ port: await serve(createHttp(api)), directory: "/nowhere" }), [
    ...['denied net: ["127.0.0.1:PORT/tcp"]', 'denied listen: ["127.0.0.1:PORT/tcp"]'],
    ...['denied unix: ["/nowhere/s"]', 'denied unix: ["/nowhere/s"]', 'denied net: ["http://127.0.0.1:PORT/admin"]'],
    ...['denied net: ["http://other.test/api/echo"]', 'denied net: ["https://other.test:PORT/api/echo"]'],
    ...["EINVAL", "EINVAL", "EINVAL", "EINVAL", "ERR_INVALID_CHAR", "ok"],
  ]);
  assert.equal(requests.includes("/admin"), false);
});

const mutual = urlOnly.add(async ({ http, fetch, params: { port, input } }, { text, outcome }) => {
  const [key = "", cert = ""] = input;
  const url = `https://127.0.0.1:${port}/api/who`;
  const tls = { key, cert, verify: false };
  return [
    (await fetch(url, { tls })).text,
    await text(await http.request(url, { tls })),
    (await outcome(fetch(url, { tls: { cert, key: "no key" } }))).slice(0, 8),
    await outcome(fetch(url)),
    await outcome(http.request(url)),
  ];
});

test("HTTPS with a client certificate, by fetch and by request", LIMIT, async () => {
  const { key, cert } = credentials();
  const server = createHttps({ key, cert, ca: cert, requestCert: true }, (_, response) => response.end("known"));
  const port = await serve(server);
  assert.deepEqual(await mutual({ port, input: [key, cert] }), [
    "known",
    "known",
    "ERR_OSSL",
    ...Array(2).fill("DEPTH_ZERO_SELF_SIGNED_CERT"),
  ]);
  await new Promise((resolve) => server.close(resolve));
  await assert.rejects(mutual({ port, input: [key, cert] }), /ECONNREFUSED/);
});
