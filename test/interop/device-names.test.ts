// Tests that every bundled network fence device reaches its device by host name from the sandbox, and the handling of a
// BMC with only old TLS.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { X509Certificate } from "node:crypto";
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { createServer, type ServerOptions } from "node:https";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { after, test } from "node:test";
import { createPluginHost } from "../../runtime/plugin-host/host.ts";
import { FakeBmc } from "../../runtime/testing/devices/bmc.ts";
import { FakePdu } from "../../runtime/testing/devices/pdu.ts";
import { FakeRedfish } from "../../runtime/testing/devices/redfish.ts";
import type { HttpDevice, SocketDevice } from "../../runtime/testing/devices/serve.ts";
import { inNamespaces } from "../lab/namespaces.ts";
import { reasonOf } from "./fence-harness.ts";

/** The devices listen on only one of the name's addresses. */
const [ADDRESS, NAME] = ["192.0.2.7", "device.example.org"];
const hosts = { [ADDRESS]: NAME, "2001:db8::7": NAME, "127.0.0.9": "near.example.org" };
const LOGIN = { addresses: NAME, username: "admin", password: "secret" };
const SWITCH = {
  ...{ username: LOGIN.username, password: LOGIN.password, powerPath: "/redfish/v1/Systems/1" },
  ...{ onText: ':"On"', offText: ':"Off"', onPath: "/", offPath: "/" },
};

async function serveUdp(device: SocketDevice, port: number, address = ADDRESS): Promise<void> {
  const socket = createSocket("udp4", (bytes, from) => {
    for (const reply of device.receive(Uint8Array.from(bytes))) socket.send(reply, from.port, from.address);
  });
  await once(socket.bind(port, address).unref(), "listening");
}

async function serveHttps(device: HttpDevice, port: number, tls: ServerOptions): Promise<void> {
  const urls = device.urls("");
  const server = createServer(tls, async (request, response) => {
    const headers = { authorization: request.headers.authorization ?? "" };
    const answer = urls[request.url ?? ""]?.({ headers, body: await text(request) }) ?? { status: 404 };
    response.writeHead(answer.status ?? 200).end(answer.text);
  });
  await once(server.listen(port, ADDRESS).unref(), "listening");
}

inNamespaces("fence devices by host name", { hosts }, () => {
  const directory = mkdtempSync(join(tmpdir(), "systole-names-"));
  const ignore = () => undefined;
  const host = createPluginHost({
    nodeName: "n1",
    stateDirectory: directory,
    plugins: [],
    pluginsBase: directory,
    childEnvironment: {},
    sandbox: { requireSandbox: true },
    log: ignore,
    onEvent: ignore,
    onAttribute: ignore,
  });
  after(() => host.close().then(() => rmSync(directory, { recursive: true, force: true })));
  const [keyFile, certFile] = [join(directory, "key"), join(directory, "cert")];
  const request = ["req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=bmc"];
  execFileSync("openssl", [...request, "-keyout", keyFile, "-out", certFile], { stdio: "ignore" });
  const tls = { key: readFileSync(keyFile), cert: readFileSync(certFile) };
  const fingerprint = new X509Certificate(tls.cert).fingerprint256;

  let id = 0;
  const read = (name: string, parameters: Readonly<Record<string, string>>, target: string) => {
    const device = { id: name, type: `systole:${name}`, parameters };
    return host.call("fence-device", { id: ++id, device, target, verb: "power", timeoutMs: 60_000 });
  };
  const ON = { outcome: "power", power: "on" };

  test("ipmi and pdu", async () => {
    await serveUdp(new FakeBmc(), 623);
    await serveUdp(new FakePdu(), 161);
    assert.deepEqual(await read("ipmi", LOGIN, NAME), ON);
    assert.deepEqual(await read("pdu", { address: NAME, community: "private" }, "2"), ON);
  });

  test("redfish and http", async () => {
    await serveHttps(new FakeRedfish(), 443, tls);
    assert.deepEqual(await read("redfish", { ...LOGIN, fingerprints: fingerprint }, NAME), ON);
    assert.deepEqual(await read("http", { ...SWITCH, server: `https://${NAME}`, fingerprint }, "1"), ON);
  });

  test("an unknown host name is reported, and one that resolves to this machine is denied", async () => {
    await serveUdp(new FakeBmc(), 623, "127.0.0.9");
    const readOf = async (name: string) => reasonOf(await read("ipmi", { ...LOGIN, addresses: name }, name));
    assert.match(await readOf("none.example.org"), /none\.example\.org cannot be resolved/);
    assert.match(await readOf("near.example.org"), /may not use 127\.0\.0\.9:623\/udp/);
  });

  test("a BMC without TLS 1.2 is distinguished from an unreachable one, and is reached with legacyTls", async () => {
    const old = { minVersion: "TLSv1", maxVersion: "TLSv1.1", ciphers: "DEFAULT@SECLEVEL=0" } as const;
    await serveHttps(new FakeRedfish(), 8443, { ...tls, ...old });
    const devices = {
      redfish: { ...LOGIN, port: "8443", fingerprints: fingerprint },
      http: { ...SWITCH, server: `https://${NAME}:8443`, fingerprint },
    };
    for (const [name, parameters] of Object.entries(devices)) {
      assert.match(reasonOf(await read(name, parameters, NAME)), /TLS 1\.2.*firmware.*legacyTls=true/);
      assert.deepEqual(await read(name, { ...parameters, legacyTls: "true" }, NAME), ON);
    }
  });
});
