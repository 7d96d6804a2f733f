// Tests the plugin syslog against servers that demand a client certificate, or refuse the connection.

import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { createServer, type Server, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { createServer as createTlsServer } from "node:tls";
import { exampleNotices } from "systole/sdk/testing";
import { eventually } from "../../../eventually.ts";
import { freePort } from "../../../free-port.ts";
import { arbiterCertificate } from "../../../lab/arbiter-certificate.ts";
import { requires } from "../../../lab/requires.ts";
import { notifierFor } from "../../../lab/sinks.ts";

const skip = requires({ openssl: "openssl" });
const SENT = { outcome: "done", isUnconfirmed: true };
const { raised, resolved, heartbeat } = exampleNotices();

function certificate(t: TestContext) {
  const directory = mkdtempSync(join(tmpdir(), "systole-syslog-"));
  t.after(() => rmSync(directory, { recursive: true }));
  const { fingerprint } = arbiterCertificate(directory);
  const read = (name: string) => readFileSync(join(directory, name), "utf8");
  return { cert: read("arbiter.pem"), key: read("arbiter.key"), pinSha256: fingerprint };
}

async function listening(t: TestContext, server: Server) {
  const port = await freePort();
  await once(server.listen(port, "127.0.0.1"), "listening");
  t.after(() => server.close());
  return { address: "127.0.0.1", port: `${port}` };
}

for (const maxVersion of ["TLSv1.2", "TLSv1.3"] as const) {
  test(`a server with ${maxVersion} gets notices only with a client certificate`, { skip }, async (t) => {
    const { cert, key, pinSha256 } = certificate(t);
    const received: string[] = [];
    const server = createTlsServer({ cert, key, ca: cert, requestCert: true, maxVersion }, (socket) => {
      socket.on("data", (bytes) => received.push(String(bytes).replace(/^\d+ (<\d+>).* - (\w+) \[.*?\]/, "$1 $2")));
    });
    const parameters = { ...(await listening(t, server)), transport: "tls", pinSha256 };
    const notify = notifierFor(t, "syslog");

    assert.equal((await notify(raised, parameters)).outcome, "error");
    assert.equal((await notify(raised, { ...parameters, cert })).outcome, "refused");
    for (const notice of [raised, resolved, heartbeat])
      assert.deepEqual(await notify(notice, { ...parameters, cert, key }), SENT);

    await eventually(() => received.length >= 3, "the messages arrive");
    assert.deepEqual(received, [
      `<26> problem example: open resource/web: ${raised.text}`,
      `<29> problem example: resolved resource/web: ${resolved.text}`,
      `<30> heartbeat example: ${heartbeat.text}`,
    ]);
  });
}

test("a path in the place of an authority's certificate is named as the cause", { skip }, async (t) => {
  const parameters = { ...(await listening(t, createTlsServer(certificate(t)))), transport: "tls", ca: "/etc/ca.pem" };
  assert.match(JSON.stringify(await notifierFor(t, "syslog")(raised, parameters)), /secret:file:/);
});

const SERVERS: readonly (readonly [does: string, serve: (socket: Socket) => void, outcome: string])[] = [
  ["closes at once", (socket) => socket.resume().end(), "error"],
  ["resets the connection at the message", (socket) => socket.on("data", () => socket.resetAndDestroy()), "error"],
  ["closes after it has read the message", (socket) => socket.on("data", () => socket.end()), "done"],
  ["never closes", (socket) => socket.resume().unref(), "done"],
];

for (const [does, serve, outcome] of SERVERS) {
  test(`a server that ${does}: ${outcome}`, async (t) => {
    const parameters = await listening(t, createServer({ allowHalfOpen: true }, serve));
    assert.equal((await notifierFor(t, "syslog")(raised, parameters)).outcome, outcome);
  });
}
