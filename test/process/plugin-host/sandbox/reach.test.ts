// Tests what a sandboxed plugin can reach through `ctx`, and what its grants deny, against real servers on loopback:
// names, certificates, connections, datagrams, ciphers and attributes.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { createDecipheriv, X509Certificate } from "node:crypto";
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer as createHttp, type Server } from "node:http";
import { createServer as createHttps } from "node:https";
import { createServer as createTcp } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { createPluginHost } from "../../../../runtime/plugin-host/host.ts";
import type { PluginEvent, PluginHost } from "../../../../runtime/plugin-host/types.ts";

const LIMIT = { timeout: 600_000 };
const directory = mkdtempSync(join(tmpdir(), "systole-reach-"));

/** An agent whose monitor does what the parameter `does` says, and returns the result as the reason of a failure. */
const REACHER = `import { defineResourceAgent, Type } from "systole/sdk";
const text = new TextDecoder();
const bytes = (written: string) => new TextEncoder().encode(written);
export default defineResourceAgent({
  name: "reacher", summary: "Reaches out",
  parameters: Type.Object({ url: Type.String(), port: Type.Integer({ default: 1 }), ca: Type.String({ default: "" }), pin: Type.String({ default: "" }), does: Type.String() }),
  permissions: { net: ["{url}", "127.0.0.1:{port}/tcp", "127.0.0.1:*/udp"], attributes: ["seen-{resource}", "terminate"] },
  async monitor({ attributes, crypto, fetch, params, tcp, udp }) {
    const tls = { ...(params.ca === "" ? {} : { ca: params.ca }), ...(params.pin === "" ? {} : { pinSha256: params.pin }) };
    switch (params.does) {
      case "fetch": return { failed: (await fetch(params.url, { tls })).text };
      case "proxy": return { failed: (await fetch(params.url, { proxy: params.url })).text };
      case "follow": { const { headers } = await fetch(params.url); return { failed: (await fetch(headers.location ?? "")).text }; }
      case "tcp": {
        const socket = await tcp.connect({ host: "127.0.0.1", port: params.port });
        await socket.write(bytes("hello"));
        let said = "";
        for (let piece = await socket.read(); piece !== undefined; piece = await socket.read()) said += text.decode(piece);
        await socket.close(); await socket.close();
        return { failed: said };
      }
      case "tcp elsewhere": await tcp.connect({ host: "127.0.0.1", port: params.port + 1 }); return "running";
      case "udp": {
        const answer = await new Promise<string>((resolve, reject) => {
          udp.bind({ address: "127.0.0.1", port: 0 }, (got, address, port) => resolve(text.decode(got) + " " + address + " " + port))
            .then((socket) => socket.send(bytes("ping"), "127.0.0.1", params.port), reject);
        });
        return { failed: answer };
      }
      case "cipher": {
        const key = bytes("12345678");
        const closed = await crypto.encrypt("des-cbc", key, key, bytes("sixteen bytes ok"));
        const opened = await crypto.decrypt("des-cbc", key, key, closed);
        return { failed: Array.from(closed).join() + " " + text.decode(opened) };
      }
      case "attribute": await attributes.set("seen-r", "yes"); await attributes.remove("seen-r"); return "running";
      case "steer": await attributes.set("terminate", "true"); return "running";
      default: return "running";
    }
  },
  async start() {}, async stop() {},
});`;

const events: PluginEvent[] = [];
const attributes: string[] = [];
let host: PluginHost;
let lastId = 0;
let plainUrl = "";
let secureUrl = "";
let certificate = "";
const servers: Server[] = [];

async function listen(server: Server): Promise<number> {
  servers.push(server);
  server.listen(0, "127.0.0.1");
  await once(server, "listening");
  return portOf(server);
}

function portOf(server: { address(): unknown }): number {
  const address = server.address();
  assert.ok(typeof address === "object" && address !== null && "port" in address && typeof address.port === "number");
  return address.port;
}

/** The plugin's result, or its failure reason. */
async function resultOf(does: string, parameters: Readonly<Record<string, string>>): Promise<string> {
  lastId += 1;
  const outcome = await host.call("resource-agent", {
    id: lastId,
    resource: { id: "r", class: "ocf", provider: "systole", type: "reacher" },
    verb: "monitor",
    parameters: { url: "http://nowhere.invalid/", does, ...parameters },
    meta: {},
    timeoutMs: 120_000,
    // A probe would record the parameters, and later calls would get those.
    intervalMs: 10_000,
  });
  return "reason" in outcome ? (outcome.reason ?? "") : outcome.outcome;
}

before(async () => {
  writeFileSync(join(directory, "reacher.ts"), REACHER);
  const [keyFile, certificateFile] = [join(directory, "key.pem"), join(directory, "cert.pem")];
  execFileSync(
    "openssl",
    [
      ...["req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "2"],
      ...[
        "-subj",
        "/CN=localhost",
        "-addext",
        "subjectAltName=DNS:localhost",
        "-keyout",
        keyFile,
        "-out",
        certificateFile,
      ],
    ],
    { stdio: "ignore" },
  );
  certificate = readFileSync(certificateFile, "utf8");
  const plain = createHttp((request, response) => {
    if (request.url === "/away")
      response.writeHead(302, { location: `http://127.0.0.1:${portOf(plain)}/secret` }).end();
    else response.end(`plain ${request.url}`);
  });
  plainUrl = `http://localhost:${await listen(plain)}`;
  const secure = createHttps({ key: readFileSync(keyFile), cert: certificate }, (_, response) =>
    response.end("secure"),
  );
  secureUrl = `https://localhost:${await listen(secure)}`;
  host = createPluginHost({
    nodeName: "n1",
    stateDirectory: join(directory, "state"),
    plugins: ["./reacher.ts"],
    pluginsBase: directory,
    childEnvironment: {},
    sandbox: { requireSandbox: true },
    log: () => undefined,
    onEvent: (event) => events.push(event),
    onAttribute: (name, value) => attributes.push(`${name}=${value}`),
  });
});
after(async () => {
  await host.close();
  for (const server of servers) {
    server.closeAllConnections();
    server.close();
  }
  rmSync(directory, { recursive: true, force: true });
});

test("a URL by name; another path, and a redirect elsewhere, are denied", LIMIT, async () => {
  assert.equal(await resultOf("fetch", { url: `${plainUrl}/a` }), "plain /a");
  assert.match(
    await resultOf("follow", { url: `${plainUrl}/away` }),
    /may not fetch http:\/\/127\.0\.0\.1:\d+\/secret: its permissions\.net has/,
  );
  assert.equal(events.at(-1)?.kind, "denied");
});

test("a granted server is denied as a proxy", LIMIT, async () => {
  assert.match(await resultOf("proxy", { url: plainUrl }), /may not use the proxy/);
  assert.equal(events.at(-1)?.kind, "denied");
});

test("a certificate: unknown, by its authority, by its fingerprint, by the wrong one", LIMIT, async () => {
  const url = `${secureUrl}/`;
  const { fingerprint256 } = new X509Certificate(certificate);
  assert.match(await resultOf("fetch", { url }), /cannot be reached \(DEPTH_ZERO_SELF_SIGNED_CERT\)/);
  assert.equal(await resultOf("fetch", { url, ca: certificate }), "secure");
  assert.equal(await resultOf("fetch", { url, pin: fingerprint256 }), "secure");
  assert.equal(await resultOf("fetch", { url, pin: fingerprint256.replaceAll(":", "").toLowerCase() }), "secure");
  assert.match(
    await resultOf("fetch", { url, pin: "00".repeat(32) }),
    /presents a certificate with SHA-256 .*, which does not match the pinned fingerprint/,
  );
});

test("a connection, read to its end; another port is denied", LIMIT, async () => {
  const server = createTcp((socket) => {
    socket.on("data", (data) => socket.end(`${data} ${"x".repeat(200_000)}`));
  });
  server.listen(0, "127.0.0.1");
  await once(server, "listening");
  const port = `${portOf(server)}`;
  assert.equal((await resultOf("tcp", { port })).slice(0, 10), "hello xxxx");
  assert.match(await resultOf("tcp elsewhere", { port }), /may not use 127\.0\.0\.1:\d+\/tcp/);
  server.close();
});

test("a datagram round trip", LIMIT, async () => {
  const server = createSocket("udp4");
  server.on("message", (data, { port, address }) => server.send(`${data} pong`, port, address));
  server.bind(0, "127.0.0.1");
  await once(server, "listening");
  const port = `${portOf(server)}`;
  assert.equal(await resultOf("udp", { port }), `ping pong 127.0.0.1 ${port}`);
  server.close();
});

test("DES matches OpenSSL", LIMIT, async () => {
  const [encrypted = "", ...decrypted] = (await resultOf("cipher", {})).split(" ");
  assert.equal(decrypted.join(" "), "sixteen bytes ok");
  const key = Buffer.from("12345678");
  const decipher = createDecipheriv("des-ede3-cbc", Buffer.concat([key, key, key]), key).setAutoPadding(false);
  const bytes = Buffer.from(encrypted.split(",").map(Number));
  assert.equal(Buffer.concat([decipher.update(bytes), decipher.final()]).toString(), "sixteen bytes ok");
});

test("a granted attribute is set and cleared; one that controls the cluster is denied", LIMIT, async () => {
  assert.equal(await resultOf("attribute", {}), "state");
  assert.deepEqual(attributes, ["seen-r=yes", "seen-r=null"]);
  assert.match(await resultOf("steer", {}), /The attribute terminate controls the cluster itself/);
});
