// Tests that node:dns sends only granted names, and what a call may do with the answers. The namespace's only name
// server is the test's own.
//
// Each member of `steps` runs in the sandbox as one call. The fixture has a fixed set of parameters, so `path` carries
// the name to resolve, `key` a name that the operator has configured and so granted, and `url` a name server.

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { test } from "node:test";
import { runSync } from "../../lab/command.ts";
import { inNamespaces } from "../../lab/namespaces.ts";
import { startDnsServer } from "./dns-server.ts";
import { sandboxed, scratchDirectory } from "./sandboxed.ts";

const ADDRESS = "192.0.2.9";

const SOURCE = `import dgram from "node:dgram";
import dns from "node:dns/promises";
import { promisify } from "node:util";
const code = (work) => work.then(() => "allowed", (error) => error.cause?.code === "EACCES" ? "EACCES" : error.code);
const get = (port = 80) => code(fetch("http://${ADDRESS}:" + port));
const steps = {
  lookup: async ({ params }) => (await dns.lookup(params.path, 4)).address,
  all: ({ params: { path } }) => Promise.all([dns.lookup(path), dns.resolveTxt(path), dns.resolve4(path)].map(code)),
  reverse: ({ params }) => code(dns.reverse(params.path)),
  server: ({ params }) => (dns.setServers([params.url]), code(dns.resolve4(params.path))),
  cached: async () => [await get(), await get(81)],
  connect: async ({ params }) => [await get(), await code(dns.lookup(params.path, 4)), await get(), await get(81)],
  queried: async ({ params }) => (params.url && dns.setServers([params.url]), await dns.resolve4(params.path), get()),
  async datagram({ params }) {
    const socket = dgram.createSocket("udp4");
    const send = () => code(promisify(socket.send).call(socket, "a", 9, "${ADDRESS}"));
    return [await send(), await code(dns.lookup(params.key, 4)), await send()];
  },
  version6: () => dns.lookup("fixed.example", { family: 6 }),
  hang: () => Promise.all([1, 2, 3].map((number) => dns.resolve4("silent" + number + ".wild.example."))),
};`;

inNamespaces("node:dns under permissions.net", { hosts: { [ADDRESS]: "own.example" } }, () => {
  const net = [
    "{key}:80/tcp",
    "fixed.example:80/tcp",
    "https://url.example/a/*",
    "*.wild.example",
    "127.0.0.1:53/udp",
    "{key}:9/udp",
    "0.0.0.0:0/udp",
  ];
  const agent = sandboxed({ net }, SOURCE);
  const settings = join(scratchDirectory(), "resolv.conf");
  writeFileSync(settings, "nameserver 127.0.0.1\n");
  runSync(["mount", "--bind", settings, "/etc/resolv.conf"]);
  const started = startDnsServer(ADDRESS, 53);
  createServer((_, response) => response.end())
    .listen(80, ADDRESS)
    .unref();

  test("the host of an endpoint or a URL is resolved, and so is a name alone", async () => {
    await started;
    for (const path of ["fixed.example", "URL.example.", "_db._tcp.wild.example"])
      assert.deepEqual(await agent.result("all", { path }), ["allowed", "allowed", "allowed"], path);
    assert.equal(await agent.result("lookup", { path: "db.example", key: "db.example" }), ADDRESS);
    assert.deepEqual(await agent.result("version6"), { address: "::1", family: 6 });
    assert.equal(await agent.result("reverse", { path: "192.0.2.10", key: "192.0.2.10" }), "allowed");
  });

  test("no other name reaches a server", async () => {
    const { asked } = await started;
    const before = asked.length;

    for (const path of ["other.example", "a.fixed.example", "fixed.example.other", "wild.example"])
      assert.deepEqual(await agent.result("all", { path }), ["EACCES", "EACCES", "EACCES"], path);
    for (const path of ["other.example\0.wild.example", "a.wild.example%.other.example"])
      assert.deepEqual(await agent.result("all", { path }), ["ENOTFOUND", "ENOTFOUND", "ENOTFOUND"], path);
    assert.equal(await agent.result("reverse", { path: "192.0.2.10" }), "EACCES");
    assert.equal(await agent.result("server", { url: "127.0.0.1", path: "other.example" }), "EACCES");
    assert.match(
      await agent.failure("lookup", { path: "other.example" }),
      /permissions: \{ net: \["other.example"\] \}/,
    );

    assert.deepEqual(asked.slice(before), []);
  });

  test("a server needs its own grant, and is not kept for the next call", async () => {
    assert.equal(await agent.result("server", { url: "127.0.0.1:54", path: "fixed.example" }), "EACCES");
    assert.equal(await agent.result("queried", { path: "db.example", key: "db.example" }), "allowed");
  });

  test("a call may use an address that it has found, as far as it may use the name", async () => {
    // Each key is a name that no earlier call has resolved. The results of "connect" are those of a request to ADDRESS,
    // the lookup, the same request again, and a request to another port.
    const connect = (path: string, key = "unused.example") => agent.result("connect", { path, key });
    assert.deepEqual(await connect("web.example", "web.example"), ["EACCES", "allowed", "allowed", "EACCES"]);
    assert.deepEqual(await agent.result("datagram", { key: "log.example" }), ["EACCES", "allowed", "allowed"]);

    // fixed.example leads to this machine, and the operator has not chosen it. The other names grant no socket.
    for (const path of ["fixed.example", "url.example", "a.wild.example"])
      assert.deepEqual(await connect(path), ["EACCES", "allowed", "EACCES", "EACCES"], path);
    assert.equal(
      await agent.result("queried", { url: "127.0.0.1", path: "new.example", key: "new.example" }),
      "EACCES",
    );
    assert.deepEqual(await agent.result("cached", { key: "new.example" }), ["EACCES", "EACCES"]);
  });

  test("so may a later call, also for another resource", async () => {
    const key = "mail.example";
    await agent.result("lookup", { path: key, key });

    assert.deepEqual(await agent.result("cached", { key }), ["allowed", "EACCES"]);
    assert.deepEqual(await agent.result("datagram", { key }), ["allowed", "allowed", "allowed"]);
    assert.deepEqual(await agent.result("cached", { key: "unused.example" }), ["EACCES", "EACCES"]);
  });

  test("queries without an answer end with their call", async () => {
    assert.doesNotMatch(await agent.failure("hang", {}, 300), /ETIMEOUT|ECANCELLED/);
    assert.equal(await agent.result("lookup", { path: "fixed.example" }), ADDRESS);
  });
});
