// Tests the permission check: what a manifest's patterns allow and deny for an instance. Most tests call
// `check(permissions, parameters, allowed, denied)`, whose last two arguments list the requests of each outcome.

import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import type { Permissions } from "systole/sdk";
import { createGrants, permissionProblem } from "../../../../runtime/plugin-host/capabilities/grants.ts";
import { codeLoadingVariables } from "../../../../sdk/grants/environment.ts";
import { type GrantRequest, httpRequests } from "../../../../sdk/grants/requests.ts";
import { runs } from "../../../runs.ts";

function allowed(permissions: Permissions, values: Readonly<Record<string, unknown>>, request: GrantRequest): boolean {
  try {
    createGrants("agents/x", "r1", permissions, values, () => undefined).check(request);
    return true;
  } catch {
    return false;
  }
}

function check(
  permissions: Permissions,
  values: Readonly<Record<string, unknown>>,
  granted: readonly GrantRequest[],
  denied: readonly GrantRequest[],
): void {
  for (const request of granted)
    assert.ok(allowed(permissions, values, request), `should be allowed: ${JSON.stringify(request)}`);
  for (const request of denied)
    assert.ok(!allowed(permissions, values, request), `should be denied: ${JSON.stringify(request)}`);
}

const run = (program: string, ...args: string[]): GrantRequest => ({ kind: "run", program, args });
const url = (written: string): GrantRequest => ({ kind: "net", url: written });
const udp = (address: string, port: number): GrantRequest => ({ kind: "net", address, port, protocol: "udp" });
const read = (path: string): GrantRequest => ({ kind: "read", path });

test("a command pattern allows any arguments if it has none, else exactly its own, or more after ...", () => {
  check(
    { run: ["ip", "systemctl is-active {unit}", "ping -c 1 *", "tar -x ..."] },
    { unit: "web.service" },
    [
      run("ip"),
      run("ip", "-j", "link"),
      run("systemctl", "is-active", "web.service"),
      run("ping", "-c", "1", "10.0.0.1"),
      run("tar", "-x"),
      run("tar", "-x", "-f", "a"),
    ],
    [
      run("/tmp/ip"),
      run("ipx"),
      run("systemctl", "stop", "web.service"),
      run("systemctl", "is-active", "db.service"),
      run("ping", "-c", "1"),
      run("ping", "-c", "1", "a", "b"),
      run("tar", "-c"),
      run("sh"),
    ],
  );
  check({}, {}, [], [run("ip")]);
});

test("a parameter is literal: its stars, spaces and dots do not widen a pattern", () => {
  check(
    { run: ["{program} {word}"] },
    { program: "*", word: ".* b" },
    [run("*", ".* b")],
    [run("sh", ".* b"), run("*", "x b"), run("*", ".*", "b")],
  );
  check({ read: ["{file}"] }, { file: "/tmp/*" }, [read("/tmp/*")], [read("/tmp/a")]);
  check({ run: ["{program}"] }, {}, [], [run(""), run("sh")]);
});

test("only granted users are allowed, and {resource} in an attribute is the id without the instance number", () => {
  const user = (name: string): GrantRequest => ({ kind: "user", user: name });
  check({ user: ["postgres", "{user}"] }, { user: "db" }, [user("postgres"), user("db")], [user("root"), user("")]);
  check({ run: ["ip"] }, {}, [], [user("root")]);
  const attribute = (name: string): GrantRequest => ({ kind: "attributes", name });
  check(
    { attributes: ["lag-{resource}"] },
    { resource: "db:1" },
    [attribute("lag-db")],
    [attribute("lag-db:1"), attribute("lag-web")],
  );
  assert.equal(permissionProblem({ cluster: true, user: ["{user}"] }, new Set(["user"])), undefined);
  assert.equal(permissionProblem({ cluster: ["yes"] }, new Set()), "permissions.cluster must be true");
});

test("a wildcard in a command matches no option and no parent directory", () => {
  check(
    { run: ["ping -c 1 *", "cat /var/lib/x/*", "grep -e* /etc/x", "ls /a/../b"] },
    {},
    [run("ping", "-c", "1", "::1"), run("cat", "/var/lib/x/a..b"), run("grep", "-e-x", "/etc/x"), run("ls", "/a/../b")],
    [run("ping", "-c", "1", "-f"), run("cat", "/var/lib/x/../../../etc/shadow"), run("cat", "/var/lib/x/..")],
  );
});

test("variables that control which code runs must come from the operator or the manifest", () => {
  const env = (variable: string): GrantRequest => ({ kind: "env", variable });
  check(
    { env: ["{environment}", "PATH=/opt/x/bin"] },
    { environment: ["JAVA_OPTS=-Xmx1g", "LD_PRELOAD=/usr/lib/a.so"] },
    [env("PATH=/opt/x/bin"), env("LD_PRELOAD=/usr/lib/a.so")],
    [env("PATH=/tmp"), env("LD_PRELOAD=/tmp/a.so"), env("BASH_ENV=/tmp/x")],
  );
  assert.deepEqual(
    codeLoadingVariables({ IPMI_PASSWORD: "x", LC_ALL: "C", NODE_NAME: "a", PATH: "/x", "BASH_FUNC_x%%": "() { :; }" }),
    ["PATH=/x", "BASH_FUNC_x%%=() { :; }"],
  );
});

test("a percent-encoded path is checked as a lax server would decode it", () => {
  check(
    { net: ["http://h/a/*", "http://h/b%2Fc", "http://h/d;v=1/*"] },
    {},
    [
      url("http://h/d;v=1/x"),
      url("http://h/a/x;y"),
      url("http://h/a/x%20y"),
      url("http://h/a/x%2Fy"),
      url("http://h/b%2Fc"),
    ],
    [
      url("http://h/a/..%2fx"),
      url("http://h/a/%252e%252e%252fx"),
      url("http://h/a/..%5cx"),
      url("http://h/a/..;a=b/x"),
      url("http://h/a/..%3Ba/x"),
      url("http://h/a/%C0%AE%c0%ae/x"),
      url("http://h/d;v=2/x"),
      url("http://h/b%2F..%2Fc"),
    ],
  );
});

test("wildcards match like the equivalent regular expression", () => {
  const piece = fc.stringMatching(/^[ab/*]{0,7}$/);
  const dumb = (pattern: string, text: string, star: string): boolean =>
    new RegExp(`^${pattern.replaceAll("*", star)}$`).test(text);
  fc.assert(
    fc.property(piece, piece, (pattern, word) => {
      const text = word.replaceAll("*", "b");
      fc.pre(pattern !== "" && text !== "");
      assert.equal(
        allowed({ attributes: [pattern] }, {}, { kind: "attributes", name: text }),
        dumb(pattern, text, "[^]*"),
      );
      const once = (path: string): string => (path.startsWith("/") ? path.replace(/\/+/g, "/") : path);
      assert.equal(allowed({ run: [pattern] }, {}, run(text)), dumb(once(pattern), once(text), "[^/]*"));
    }),
    { numRuns: runs(5_000), seed: 1 },
  );
});

// A matcher that backtracks would not return from this.
test("a long text is matched against a pattern of many stars", () => {
  const many = `/${"*a".repeat(300)}b`;
  assert.ok(!allowed({ read: [many] }, {}, read(`/${"a".repeat(100_000)}`)));
  assert.match(permissionProblem({ read: ["*".repeat(2_000)] }, new Set()) ?? "", /more than 1024 characters/);
  assert.match(permissionProblem({ read: Array(300).fill("/x") }, new Set()) ?? "", /up to 256 patterns/);
});

test("a list parameter makes one pattern of each value", () => {
  check(
    { net: ["{hosts}:623/udp"] },
    { hosts: ["10.0.0.1", "10.0.0.2"] },
    [udp("10.0.0.1", 623), udp("10.0.0.2", 623)],
    [udp("10.0.0.3", 623), udp("10.0.0.1", 624)],
  );
});

test("URLs: the scheme, host, port and path must all match", () => {
  check(
    { net: ["{ready}", "https://{bmc}/redfish/v1/*", "{bmc}:8443/tcp"] },
    { ready: "http://127.0.0.1:8080/health", bmc: "bmc.example.net" },
    [
      url("http://127.0.0.1:8080/health"),
      url("http://127.0.0.1:8080/health?x=1"),
      url("https://bmc.example.net/redfish/v1/Systems/1"),
      url("https://BMC.example.net:443/redfish/v1/a"),
      url("https://bmc.example.net:8443/any"),
    ],
    [
      url("http://127.0.0.1:8080/"),
      url("http://127.0.0.1:8081/health"),
      url("https://127.0.0.1:8080/health"),
      url("http://127.0.0.1:8080/health/../admin"),
      url("http://127.0.0.1:8080@evil.example/health"),
      url("https://bmc.example.net.evil.example/redfish/v1/a"),
      url("https://bmc.example.net/redfish/v1/%2e%2e/%2e%2e/admin"),
      url("http://bmc.example.net/redfish/v1/a"),
    ],
  );
  check({ net: ["{unset}"] }, {}, [], [url("http://127.0.0.1/")]);
});

test("URLs: a wildcard stays in its segment, except at the end", () => {
  check(
    { net: ["http://h/vm/*/status", "http://h/pool/*/disk-*"] },
    {},
    [url("http://h/vm/1/status"), url("http://h/pool/a/disk-1"), url("http://h/pool/a/disk-1/size")],
    [url("http://h/vm/1/disks/2/status"), url("http://h/vm/1/status/x"), url("http://h/pool/a/b/disk-1")],
  );
});

test("URLs: a query in the pattern allows exactly its fields", () => {
  check(
    { net: ["http://h/cm?cmnd=Power*&user={user}", "http://h/any?*", "{hook}"] },
    { user: "a&b c", hook: "http://h/hook?key=1" },
    ["cm?cmnd=Power%20Off&user=a%26b+c", "cm?user=a%26b%20c&cmnd=Power", "any?a=1&b=2", "hook?key=1&text=x"].map(
      (rest) => url(`http://h/${rest}`),
    ),
    ["cm", "cm?cmnd=Power", "cm?cmnd=Reset&user=a%26b+c", "cm?cmnd=Power&user=a%26b+c&cmnd=Reset"].map((rest) =>
      url(`http://h/${rest}`),
    ),
  );
});

test("a wildcard in a host matches what the pattern shows", () => {
  const tcp = (address: string): GrantRequest => ({ kind: "net", address, port: 80, protocol: "tcp" });
  check({ net: ["*.example:80/tcp"] }, {}, [tcp("a.b.example")], [tcp("::1%.example")]);
  check({ net: ["*:80/tcp", "https://*/a"] }, {}, [tcp("fe80::1%eth0"), url("https://[2001:db8::1]/a")], []);
  check(
    { net: ["192.0.2.*:80/tcp"] },
    {},
    [tcp("192.0.2.7")],
    [tcp("192.0.2.example"), url("http://192.0.2.example/")],
  );
  for (const hidden of ["http://h\uE000/", "http://h/%EE%80%80"])
    assert.match(permissionProblem({ net: [hidden] }, new Set()) ?? "", /U\+E000/);
});

test("URLs: an @ after the host names no other host", () => {
  for (const address of ["http://h?to=a@other", "http://h#@other", "http://user:p@ss@h"])
    check({ net: ["{address}"] }, { address }, [url(address)], [url("http://other/")]);
});

test("URLs: a Host header needs a grant only for another host, with the same query", () => {
  const withHost = (host: string) => httpRequests("http://h:81/cm?a=1", [["Host", host]], undefined);
  const net = ["http://h:81/cm?a=1", "http://i/cm?a=1"];
  check(
    { net },
    {},
    ["H:81", "h", "i"].flatMap(withHost),
    ["j", "h:82"].flatMap((host) => withHost(host).slice(1)),
  );
});

test("equivalent spellings match: paths, commands, addresses, URLs", () => {
  const file = "//srv//app/./x/../state/";
  check(
    { read: ["{file}", "{file}/*.d/**"], run: ["{program} -d {file} {word}"] },
    { file, program: "/opt//app/./run", word: "a//b" },
    [
      ...[read("/srv/app/state"), read("/srv/app/state/a.d/x/y")],
      ...[run("/opt/app/run", "-d", file, "a//b"), run("/opt/app/run", "-d", "/srv/app/x/../state/", "a//b")],
    ],
    [read("/srv/app/x"), run("/opt/app/run", "-d", "/srv/app/state/", "a//b"), run("/opt/app/run", "-d", file, "a/b")],
  );
  const addresses: [string, string, string][] = [
    ["2001:DB8:0:0::0001", "2001:db8::1", "2001:db8::2"],
    ["::ffff:10.0.0.1", "10.0.0.1", "10.0.0.2"],
    ["FE80::1%eth0", "fe80::1%eth0", "fe80::1%eth1"],
    ["Db.Example.NET.", "db.example.net", "db.example.net.evil"],
  ];
  for (const [written, same, other] of addresses) {
    const net = ["{host}:5432/udp", "[{host}]:80/udp"];
    check({ net }, { host: written }, [udp(same, 5432), udp(same, 80), udp(written, 80)], [udp(other, 5432)]);
    check({ net }, { host: same }, [udp(written, 5432)], [udp(other, 80)]);
  }
  const urls: [string, string][] = [
    ["http://[2001:DB8:0::1]:80/ready now?x", "http://[2001:db8::1]/ready%20now"],
    ["HTTPS://Bücher.example:443", "https://xn--bcher-kva.example/"],
    ["http://user:secret@127.1:8080/a/./b/../c", "http://127.0.0.1:8080/a/c"],
    [" http://h//a\\b", "http://h//a/b"],
  ];
  for (const [written, same] of urls)
    check({ net: ["{url}"] }, { url: written }, [url(same), url(written)], [url("http://h/"), url(`${same}x`)]);
  check(
    { net: ["https://{bmc}/redfish/*", "https://{bmc}:8443/é/*/x"] },
    { bmc: "2001:DB8::1" },
    [url("https://[2001:db8::1]/redfish/v1"), url("https://[2001:db8::1]:8443/%C3%A9/a/x")],
    [url("https://[2001:db8::1]:8443/redfish/v1"), url("https://[2001:db8::1]/")],
  );
  check({ net: ["http://h/{path}"] }, { path: "%EE%80%80" }, [], [url("http://h/anything")]);
});

test("a UDP endpoint matches only with the same address and port, also in IPv6", () => {
  check(
    { net: ["{self}/udp", "[{address}]:{port}/udp"] },
    { self: ["127.0.0.1:7001", "[::1]:7001"], address: "2001:db8::1", port: 623 },
    [udp("127.0.0.1", 7001), udp("::1", 7001), udp("2001:db8::1", 623)],
    [udp("127.0.0.1", 7002), udp("127.0.0.11", 7001), udp("::2", 7001), udp("2001:db8::1", 6230)],
  );
});

test("paths: a literal matches one file, * stays in its directory, and ** matches everything below", () => {
  check(
    { read: ["/etc/app.conf", "{directory}/*.power", "/srv/**"] },
    { directory: "/var/lib/x" },
    [read("/etc/app.conf"), read("/var/lib/x/n1.power"), read("/srv/a"), read("/srv/a/b/c")],
    [
      read("/etc/app.conf2"),
      read("/etc/appxconf"),
      read("/var/lib/x/sub/n1.power"),
      read("/var/lib/y/n1.power"),
      read("/srv"),
      read("/srvx/a"),
      { kind: "write", path: "/srv/a" },
    ],
  );
});

test("a marker of processes must match in its name and its value", () => {
  const processes = (marker: string): GrantRequest => ({ kind: "processes", marker });
  check(
    { processes: ["{marker}=*", "A={node}"] },
    { marker: "POWER", node: "n1" },
    [processes("POWER=x"), processes("A=n1")],
    [processes("PATH=x"), processes("A=n2"), processes("XPOWER=x")],
  );
});

test("a denial names the manifest line that would allow it, and is reported", () => {
  const denials: string[] = [];
  const grants = createGrants("agents/x", "r1", { run: ["ip"] }, {}, (error) => denials.push(error.code));
  assert.throws(() => grants.check(run("sh", "-c", "id")), {
    code: "permission-denied",
    message:
      'agents/x (for r1) may not run sh -c id: its permissions.run has "ip". Allowed by: permissions: { run: ["sh"] }. If the plugin should do this, add the line to its `permissions`.',
  });
  assert.deepEqual(denials, ["permission-denied"]);
});

test("a permission that the operator withheld is distinguished from one that the manifest does not request", () => {
  const denials: string[] = [];
  const requested = { run: ["ip", "arping *"], net: ["{address}:80/tcp"] };
  const onDenial = (error: { readonly code: string }): void => void denials.push(error.code);
  const grants = createGrants("agents/x", "r1", { run: ["ip"] }, { address: "a" }, onDenial, undefined, requested);
  grants.check(run("ip"));
  grants.checkKind("run");
  assert.throws(() => grants.checkKind("read", "/etc/app.conf"), {
    code: "permission-denied",
    message: /may not use read: it declares none. Allowed by: permissions: \{ read: \["\/etc\/app.conf"\] \}/,
  });
  assert.throws(() => grants.check(run("arping", "a")), {
    code: "permission-withheld",
    message:
      'agents/x (for r1) may not run arping a: its manifest asks for permissions.run "arping *", and the operator who approved the plugin withheld it. If the plugin should do this, grant it with `systole plugin approve NAME`.',
  });
  assert.throws(() => grants.checkKind("net"), {
    code: "permission-withheld",
    message:
      "agents/x (for r1) may not use net: its manifest asks for permissions.net, and the operator who approved the plugin withheld it. If the plugin should do this, grant it with `systole plugin approve NAME`.",
  });
  assert.throws(() => grants.check(run("sh")), { code: "permission-denied" });
  assert.deepEqual(denials, ["permission-denied", "permission-withheld", "permission-withheld", "permission-denied"]);
});

test("invalid permissions are reported", () => {
  const known = new Set(["port"]);
  assert.equal(permissionProblem({ net: ["a:{port}/udp"], promotionScore: true }, known), undefined);
  assert.match(permissionProblem([], known) ?? "", /must be an object/);
  assert.match(permissionProblem({ root: [] }, known) ?? "", /permissions.root is unknown; there are run, daemon/);
  assert.match(permissionProblem({ run: "ip" }, known) ?? "", /must be a list/);
  assert.match(permissionProblem({ run: [" "] }, known) ?? "", /not a pattern/);
  assert.match(permissionProblem({ run: ["{prot}"] }, known) ?? "", /\{prot\}, which is not a parameter/);
  assert.match(permissionProblem({ promotionScore: "yes" }, known) ?? "", /must be true/);
});
