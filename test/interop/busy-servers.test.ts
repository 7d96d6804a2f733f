// Real servers that are out of connections, slow or frozen, under the agents that check a URL.

import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { get } from "node:http";
import { connect, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { childrenOf } from "../../runtime/os/processes/proc.ts";
import { eventually } from "../eventually.ts";
import { freePort } from "../free-port.ts";
import { requires } from "../lab/requires.ts";
import { AgentHarness } from "./agent-harness.ts";

const skip = requires({ nginx: "nginx-light", haproxy: "haproxy", ss: "iproute2" });
/** A monitor of a server that does not answer takes this whole timeout. */
const MONITOR = { timeoutMs: 12_000 };
const MAX_CLIENTS = 16;

async function setUp(t: TestContext) {
  const directory = mkdtempSync(join(tmpdir(), "systole-busy-"));
  const agents = new AgentHarness();
  t.after(async () => {
    await agents.close();
    rmSync(directory, { recursive: true, force: true });
  });
  const port = await freePort();
  return { agents, port, url: `http://127.0.0.1:${port}/`, path: (name: string) => join(directory, name) };
}

function isServed(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const options = { host: "127.0.0.1", port, agent: false, signal: AbortSignal.timeout(2_000) };
    get(options, (response) => response.resume().on("end", () => resolve(true))).on("error", () => resolve(false));
  });
}

/**
 * Opens connections with unfinished requests until the server takes no more, and returns the function that closes them.
 */
async function occupy(port: number): Promise<() => void> {
  const clients: Socket[] = [];
  const addClient = (): Socket => {
    const client = connect(port, "127.0.0.1").on("error", () => {});
    client.write("GET / HTTP/1.1\r\n");
    clients.push(client);
    return client;
  };
  do {
    assert.ok(clients.length < MAX_CLIENTS, "the server has a limit");
    await once(addClient(), "connect");
  } while (await isServed(port));

  // These fill the kernel's queue too.
  while (clients.length < MAX_CLIENTS) addClient();
  return () => {
    for (const client of clients) client.destroy();
  };
}

const SERVERS: Readonly<Record<string, (port: number, pidFile: string) => string>> = {
  nginx: (port, pidFile) => `pid ${pidFile}; error_log ${pidFile}.log; events { worker_connections 8; }
http { access_log off; server { listen 127.0.0.1:${port}; return 200; } }`,
  haproxy: (port, pidFile) => `global
  maxconn 4
  pidfile ${pidFile}
frontend all
  mode http
  timeout client 1h
  bind 127.0.0.1:${port}
  http-request return status 200
`,
};

test("web servers", { skip, concurrency: true }, async (all) => {
  const tests = Object.entries(SERVERS).map(([name, configure]) =>
    all.test(`${name} keeps running when it is out of connections, and has failed when it is frozen`, async (t) => {
      const { agents, port, url, path } = await setUp(t);
      writeFileSync(path("conf"), configure(port, path("pid")));
      const resource = agents.resource(name, { configuration: path("conf"), url, finishWithin: "0" });
      await resource.does("start");

      const release = await occupy(port);
      assert.equal(await resource.state(MONITOR), "running");
      release();

      for (const pid of childrenOf(Number(readFileSync(path("pid"), "utf8"))) ?? []) process.kill(pid, "SIGSTOP");
      assert.notEqual(await resource.state(MONITOR), "running");
      await resource.does("stop");
    }),
  );
  await Promise.all(tests);
});

/** Answers after a delay, serves two clients at most, and drops every connection after SIGUSR2. */
const PROGRAM = `const server = require("node:http").createServer((_, response) => setTimeout(() => response.end(), 1200));
server.maxConnections = 2;
process.on("SIGUSR2", () => server.on("connection", (socket) => socket.destroy()));
require("node:fs").writeFileSync(process.argv[1] + ".pid", String(process.pid));
server.listen(Number(process.argv[2]), "127.0.0.1");`;

test("a slow program starts; it may drop connections while it has clients, and only then", { skip }, async (t) => {
  const { agents, port, url, path } = await setUp(t);
  writeFileSync(path("server.cjs"), PROGRAM);
  const parameters = { program: process.execPath, arguments: `${path("server.cjs")} ${port}`, readyUrl: url };
  const resource = agents.resource("process", parameters);
  await resource.does("start");

  const release = await occupy(port);
  assert.equal(await resource.state(), "running");
  release();

  process.kill(Number(readFileSync(path("server.cjs.pid"), "utf8")), "SIGUSR2");
  await eventually(async () => (await resource.state()) !== "running", "the monitor fails");
});

test("nginx refuses a configuration with `daemon on` before it starts", { skip }, async (t) => {
  const { agents, port, path } = await setUp(t);
  const start = async (directive: string) => {
    writeFileSync(path("conf"), `${directive}\n${SERVERS["nginx"]?.(port, path("pid"))}`);
    return await agents.resource("nginx", { configuration: path("conf") }).call("start");
  };
  const refused = await start("daemon on;");
  assert.equal(refused.outcome === "error" && refused.code, "arguments");
  assert.equal((await start("# daemon on;\ndaemon off;")).outcome, "done");
});
