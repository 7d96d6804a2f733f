// Tests the matcher of permissions, which the plugin host shares with the conformance test kit.

import assert from "node:assert/strict";
import { test } from "node:test";
import { canRunAnything } from "../../../sdk/grants/interpreters.ts";
import type { Permissions } from "../../../sdk/mod.ts";
import { missingPermission } from "../../../sdk/testing/conformance/permitted.ts";

/** The permission that the call `name(...args)` lacks, as a line for the manifest. Undefined if the call is allowed. */
function missing(permissions: Permissions, name: string, ...args: unknown[]): string | undefined {
  const message = missingPermission({ name, args, trace: new Error(name) }, permissions, {
    host: "2001:db8::1",
    port: 80,
    odd: "/a/*",
  });
  return message && (/permissions: \{ (.*) \}$/.exec(message)?.[1] ?? message);
}

test("no kind of permission grants another", () => {
  const broad = { net: ["*:*/tcp"], read: ["/**"], write: ["/**"], run: ["*"] };
  assert.equal(missing(broad, "tcp.listen", { address: "::1", port: 1 }), 'listen: ["::1:1/tcp"]');
  assert.equal(missing(broad, "unix.connect", "/run/s"), 'unix: ["/run/s"]');
  assert.equal(missing(broad, "http.request", "http://h/", { socketPath: "/run/s" }), 'unix: ["/run/s"]');
  assert.equal(missing(broad, "shell", "true"), "shell: true");
  assert.equal(missing({ net: ["http://h/*"] }, "tcp.connect", { host: "h", port: 80 }), 'net: ["h:80/tcp"]');
  assert.equal(missing({ listen: ["h:80/tcp"] }, "tcp.connect", { host: "h", port: 80 }), 'net: ["h:80/tcp"]');
  assert.equal(missing({ unix: ["/run/s"] }, "http.request", "http://h/"), 'net: ["http://h/"]');
  assert.equal(missing({ shell: true }, "daemon.start", "d"), 'daemon: ["d"]');
  assert.equal(missing({ shell: true }, "spawn", "anything", ["at", "all"]), undefined);
});

test("the kit is as strict as the host", () => {
  assert.equal(missing({ run: ["rm *"] }, "spawn", "rm", ["-rf"]), 'run: ["rm"]');
  assert.equal(missing({ run: ["ip link"] }, "run", "ip", ["link", "del"]), 'run: ["ip"]');
  assert.equal(missing({ run: ["a"] }, "spawn", "a", [], { pipeline: [["b"]] }), 'run: ["b"]');
  assert.equal(missing({ run: ["a"] }, "run", "a", [], { env: { PATH: "/x" } }), 'env: ["PATH=/x"]');
  assert.equal(missing({ run: ["a"] }, "run", "a", [], { user: "u" }), 'user: ["u"]');
  assert.equal(missing({ net: ["http://h/a"] }, "fetch", "http://h/a/b"), 'net: ["http://h/a/b"]');
  assert.equal(
    missing({ net: ["http://h/a"] }, "fetch", "http://h/a", { headers: { Host: "i" } }),
    'net: ["http://i/a"]',
  );
  assert.equal(missing({ read: ["{odd}"] }, "fs.readBytes", "/a/b"), 'read: ["/a/b"]');
  assert.equal(missing({ write: ["/a/*"], read: ["/a/c"] }, "fs.rename", "/a/b", "/a/c"), 'read: ["/a/b"]');
  assert.equal(
    missing({ listen: ["{host}:{port}/tcp"] }, "tcp.listen", { address: "2001:DB8:0::1", port: 80 }),
    undefined,
  );
});

test("a directory can be listed if something below it may be read", () => {
  const listable = (pattern: string): string[] =>
    ["/", "/a", "/a/b", "/a/b/c", "/ab"].filter((path) => missing({ read: [pattern] }, "fs.list", path) === undefined);
  assert.deepEqual(listable("/a/b"), ["/", "/a"]);
  assert.deepEqual(listable("/a/*/c"), ["/", "/a", "/a/b"]);
  assert.deepEqual(listable("/a/**"), ["/", "/a", "/a/b", "/a/b/c"]);
  assert.deepEqual(listable("{unset}/**"), []);
});

test("shells and interpreters with free arguments can run anything", () => {
  const anything = [
    "sh",
    "/bin/bash -c *",
    "python3.11 ...",
    "bash -s",
    "*",
    "/usr/bin/*",
    "sudo",
    "env sh",
    "timeout 5 ...",
  ];
  const limited = [
    "ip",
    "ssh-keygen",
    "sh /opt/check.sh *",
    "python3 {script} ...",
    "/opt/tool/bin/*",
    "timeout 5 ping *",
  ];
  assert.deepEqual(
    [...anything, ...limited].filter((pattern) => canRunAnything("run", pattern)),
    anything,
  );
  assert.deepEqual([canRunAnything("shell", "true"), canRunAnything("read", "*")], [true, false]);
});

test("a DNS query needs its name as the host of a pattern, or alone", () => {
  const net = ["{host}:53/udp", "https://a.example:8443/b.example", "_x._tcp.*.example", "192.0.2.*:1/tcp"];
  for (const name of ["2001:DB8:0::1", "A.example.", "_x._tcp.c.example", "192.0.2.7"])
    assert.equal(missing({ net }, "dns.lookup", name), undefined, name);
  for (const name of ["b.example", "x.a.example", "c.example", "192.0.2.example"])
    assert.equal(missing({ net }, "dns.lookup", name), `net: ["${name}"]`);

  const servers = [{ address: "127.0.0.1", port: 53 }];
  assert.equal(missing({ net }, "dns.resolve", "a.example", "A", { servers }), 'net: ["127.0.0.1:53/udp"]');
  assert.equal(missing({ net: ["h"] }, "tcp.connect", { host: "h", port: 80 }), 'net: ["h:80/tcp"]');
  assert.equal(missing({ net: ["h"] }, "fetch", "http://h/"), 'net: ["http://h/"]');
});

test("legacy TLS needs its own permission, also beside a shell", () => {
  const [net, tls] = [["h:443/tcp"], { minVersion: "TLSv1" }];
  assert.equal(missing({ net, shell: true }, "tcp.connect", { host: "h", port: 443, tls }), "legacyTls: true");
  assert.equal(missing({ net }, "fetch", "https://h/", { tls }), "legacyTls: true");
  assert.equal(missing({ net, legacyTls: true }, "fetch", "https://h/", { tls }), undefined);
});

test("a proxy and its target each need their own grant", () => {
  const through = (...net: string[]) => missing({ net }, "fetch", "https://h/", { proxy: "http://ann:pw@p:3128" });
  assert.equal(through("https://h/", "proxy http://p:3128"), undefined);
  assert.equal(through("proxy http://p:3128"), 'net: ["https://h/"]');
  for (const other of ["http://p:3128/*", "proxy http://p:3129", "proxy https://p:3128"])
    assert.equal(through("https://h/", other), 'net: ["proxy http://p:3128"]');
  assert.equal(missing({ net: ["proxy http://p:3128"] }, "fetch", "http://p:3128/"), 'net: ["http://p:3128/"]');
});

test("a pattern of network grants one use, of its addresses on its interfaces", () => {
  const network = ["read eth*", "address {address} on {device}", "probe 192.0.2.* on {unset}"];
  const values = { address: "192.0.2.10/24 2001:DB8:0::10/64", device: "eth0" };
  const isGranted = ([name, ...args]: unknown[]) =>
    missingPermission({ name: `network.${name}`, args, trace: new Error() }, { network }, values) === undefined;

  const granted = [
    ["read", "eth1"],
    ["routes", "eth1", 4],
    ["add", "eth0", [{ address: "192.0.2.10", prefix: 24 }]],
    ["remove", "eth0", ["2001:db8::10", "192.0.2.10"]],
  ];
  const denied = [
    ["read", "lo"],
    ["find", ["192.0.2.10"]],
    ["add", "eth1", [{ address: "192.0.2.10", prefix: 24 }]],
    ["remove", "eth0", ["192.0.2.10", "192.0.2.1"]],
    ["announce", "eth0", ["2001:db8::1"]],
    ["probe", "eth0", ["192.0.2.10"]],
    ["replaceRoutes", "eth0", []],
  ];
  assert.deepEqual([...granted, ...denied].filter(isGranted), granted);
});
