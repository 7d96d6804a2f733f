// Tests the ip-address agent in private network namespaces. It adds and removes addresses, resets their connections,
// updates a neighbour's stale cache entry, and finds a neighbour that has the same address.

import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { after, before, type TestContext, test } from "node:test";
import { eventually } from "../eventually.ts";
import { inNamespaces } from "../lab/namespaces.ts";
import { requires } from "../lab/requires.ts";
import { AgentHarness } from "./agent-harness.ts";

/** Network namespaces: HERE is the node, THERE its neighbour, and NEXT the next holder of an address. */
const HERE = "here";
const THERE = "there";
const NEXT = "next";
const DEVICE = "v0";
const WRONG_MAC = "02:00:00:00:00:01";

function ip(...args: readonly string[]): string {
  const { status, stdout, stderr } = spawnSync("ip", args, { encoding: "utf8" });
  assert.equal(status, 0, `ip ${args.join(" ")}: ${stderr}`);
  return stdout;
}

/** Runs a script until the test ends. */
function runIn(t: TestContext, namespace: string, script: string): void {
  const child = spawn("ip", ["netns", "exec", namespace, process.execPath, "-e", script], { stdio: "ignore" });
  t.after(() => child.kill("SIGKILL"));
}

/** A client that never sends, and reconnects at once. */
function subscriberScript(host: string, port: number): string {
  return `(function connect() { net.connect(${port}, "${host}").on("error", () => {}).on("close", connect); })();`;
}

/** The neighbour's connections, each as its two addresses. */
function connections(port: number): string[] {
  const shown = ip("netns", "exec", THERE, "ss", "-Htn", "state", "established", "dport", `:${port}`);
  return [...shown.matchAll(/(\S+:\d+) +(\S+):\d+/g)].map(([, from, to]) => `${from} ${to}`).sort();
}

inNamespaces("ip-address with a neighbour", { skip: requires({ nft: "nftables" }) }, () => {
  const agents = new AgentHarness();

  before(async () => {
    ip("netns", "attach", HERE, `${process.pid}`);
    ip("netns", "add", THERE);
    ip("-n", HERE, "link", "add", DEVICE, "type", "veth", "peer", "name", DEVICE, "netns", THERE);
    for (const [namespace, address] of [
      [HERE, "192.0.2.1/24"],
      [THERE, "192.0.2.2/24"],
    ] as const) {
      ip("-n", namespace, "link", "set", DEVICE, "up");
      ip("-n", namespace, "address", "add", address, "dev", DEVICE);
    }
    ip("-n", THERE, "address", "add", "2001:db8::2/64", "dev", DEVICE, "nodad");
    await linkSettles();
  });
  after(() => agents.close());

  /** Gives the neighbour a stale entry for the address, which `perform` must correct. */
  const assertAnnounces = async (address: string, perform: () => Promise<void>): Promise<void> => {
    ip("-n", THERE, "neigh", "replace", address, "lladdr", WRONG_MAC, "dev", DEVICE, "nud", "stale");
    await perform();
    const mac = /link\/ether (\S+)/.exec(ip("-n", HERE, "link", "show", DEVICE))?.[1];
    assert.ok(mac);
    await neighbourLearns(address, mac);
  };

  for (const [address, prefix] of [
    ["192.0.2.50", "24"],
    ["2001:db8::0050", "64"],
  ] as const) {
    test(`${address} comes, is known to a neighbour, and goes`, async () => {
      const resource = agents.resource("ip-address", { address, prefix, device: DEVICE }, `ip-${prefix}`);
      assert.equal(await resource.state(), "stopped");
      await assertAnnounces(address, async () => await resource.does("start"));
      await resource.does("start");
      assert.equal(await resource.state(), "running");
      await resource.does("stop");
      await resource.does("stop");
      assert.equal(await resource.state(), "stopped");
    });
  }

  for (const [port, keepConnections] of [
    [7001, false],
    [7002, true],
  ] as const) {
    test(`a stop ${keepConnections ? "can keep" : "resets"} the connections of its addresses, and spares others`, async (t) => {
      ip("-n", HERE, "address", "add", "2001:db8::1/64", "dev", DEVICE, "nodad");
      t.after(() => ip("-n", HERE, "address", "del", "2001:db8::1/64", "dev", DEVICE));
      const params = {
        address: "192.0.2.80/24 2001:db8::80/64",
        device: DEVICE,
        keepConnections: `${keepConnections}`,
      };
      const resource = agents.resource("ip-address", params, `clients-${port}`);
      await resource.does("start");

      const hosts = ["192.0.2.1", "192.0.2.80", "2001:db8::80"];
      runIn(t, HERE, `net.createServer((socket) => socket.on("error", () => {})).listen(${port}, "::");`);
      runIn(t, THERE, hosts.map((host) => subscriberScript(host, port)).join(""));
      await eventually(() => connections(port).length === hosts.length, "all clients are connected");
      const kept = connections(port).filter((connection) => keepConnections || connection.endsWith(" 192.0.2.1"));

      // As after a long silence.
      ip("-n", HERE, "neigh", "flush", "dev", DEVICE);
      await resource.does("stop");
      await eventually(() => connections(port).length <= kept.length, "the resets arrive", { timeoutMs: 10_000 });
      assert.deepEqual(connections(port), kept);
    });
  }

  test("a request that arrives after a stop is relayed to the next holder of the address", async (t) => {
    const [address, port] = ["192.0.2.90", 7003];
    const params = { address: `${address}/24`, device: DEVICE, relayConnections: "true" };
    const resource = agents.resource("ip-address", params, "relayed");
    ip("netns", "add", NEXT);
    t.after(() => ip("netns", "del", NEXT));
    ip("-n", THERE, "link", "add", "link", DEVICE, "name", "v1", "netns", NEXT, "type", "macvlan", "mode", "bridge");
    ip("-n", NEXT, "link", "set", "v1", "up");
    runIn(t, NEXT, `net.createServer((socket) => socket.on("error", () => {})).listen(${port});`);
    await eventually(() => ip("netns", "exec", NEXT, "ss", "-Hltn") !== "", "the next holder listens");

    // The client never learns of the move, and this node remembers an earlier holder.
    const [, mac = ""] = /link\/ether (\S+)/.exec(ip("-n", HERE, "link", "show", DEVICE)) ?? [];
    ip("-n", THERE, "neigh", "replace", address, "lladdr", mac, "dev", DEVICE, "nud", "permanent");
    ip("-n", HERE, "neigh", "replace", address, "lladdr", WRONG_MAC, "dev", DEVICE, "nud", "reachable");
    runIn(t, THERE, subscriberScript(address, port));
    const isQueued = () => ip("-n", HERE, "neigh", "show", address).includes("INCOMPLETE");
    await eventually(() => ip("netns", "exec", THERE, "ss", "-Htn", "dst", address) !== "", "the client connects");

    await resource.does("start");
    await resource.does("stop");
    await eventually(isQueued, "the request waits for the next holder");
    ip("-n", NEXT, "address", "add", `${address}/24`, "dev", "v1");
    await eventually(() => ip("netns", "exec", NEXT, "ss", "-Htn", "state", "syn-recv") !== "", "the request arrives");
    assert.equal(await resource.state(), "stopped");
  });

  test("several addresses are added and removed together; a lost one is a failure", async () => {
    const address = "192.0.2.51/24 192.0.2.52 2001:db8::51/64";
    const resource = agents.resource("ip-address", { address, prefix: "32", device: DEVICE }, "several");
    await resource.does("start");
    assert.equal(await resource.state(), "running");
    const shown = ip("-n", HERE, "address", "show", "dev", DEVICE);
    for (const each of ["192.0.2.51/24", "192.0.2.52/32", "2001:db8::51/64"])
      assert.ok(shown.includes(` ${each} `), each);
    ip("-n", HERE, "address", "del", "192.0.2.52/32", "dev", DEVICE);
    assert.equal(await resource.state(), `state: 192.0.2.52 is no longer on ${DEVICE}`);
    await resource.does("stop");
    assert.equal(await resource.state(), "stopped");
    assert.doesNotMatch(ip("-n", HERE, "address", "show", "dev", DEVICE), /192\.0\.2\.5|db8::5/);
  });

  test("a resource can have hundreds of addresses", async () => {
    const hosts = Array.from({ length: 120 }, (_, index) => 100 + index);
    const address = hosts.map((host) => `192.0.2.${host}/24 2001:DB8::${host}/64`).join(" ");
    const resource = agents.resource("ip-address", { address, device: DEVICE }, "many");
    await assertAnnounces("2001:db8::219", () => resource.does("start"));
    assert.equal(await resource.state(), "running");
    await resource.does("stop");
    assert.doesNotMatch(ip("address", "show", "dev", DEVICE), /\b219\//);
  });

  test("with `source`, connections of this node come from the address, and afterwards as before", async () => {
    const routes = () => ["-4", "-6"].map((version) => ip("-n", HERE, version, "route", "show", "dev", DEVICE));
    ip("-n", HERE, "address", "add", "2001:db8::1/64", "dev", DEVICE, "nodad");
    ip("-n", HERE, "route", "add", "default", "via", "192.0.2.2", "metric", "7");
    const before = routes();
    const address = "192.0.2.60/24 2001:db8::60/64";
    const resource = agents.resource("ip-address", { address, device: DEVICE, source: "yes" }, "source");
    await resource.does("start");
    const sourceFor = (target: string) => / src (\S+)/.exec(ip("-n", HERE, "route", "get", target))?.[1];
    assert.deepEqual(["198.51.100.1", "192.0.2.2", "2001:db8::2"].map(sourceFor), [
      "192.0.2.60",
      "192.0.2.60",
      "2001:db8::60",
    ]);
    assert.equal(await resource.state(), "running");
    ip("-n", HERE, "route", "replace", "default", "via", "192.0.2.2", "metric", "7");
    assert.deepEqual([await resource.state(), sourceFor("198.51.100.1")], ["running", "192.0.2.60"]);
    await resource.does("stop");
    assert.deepEqual(routes(), before);

    // With the address, the kernel drops the IPv4 routes that name it.
    await resource.does("start");
    ip("-n", HERE, "address", "del", "192.0.2.60/24", "dev", DEVICE);
    assert.notDeepEqual(routes(), before);
    await resource.does("stop");
    assert.deepEqual(routes()[0]?.split("\n").sort(), before[0]?.split("\n").sort());
    ip("-n", HERE, "route", "del", "default");
    ip("-n", HERE, "address", "del", "2001:db8::1/64", "dev", DEVICE);
  });

  test("each recurring monitor announces the addresses, without removing one", async () => {
    const address = "192.0.2.70/24 2001:db8::70/64";
    const resource = agents.resource("ip-address", { address, device: DEVICE }, "healed");
    const assertRunning = async () => assert.equal(await resource.state(), "running");
    await resource.does("start");
    // The kernel forgets this route with the address.
    ip("-6", "route", "add", "2001:db8:1::/64", "dev", DEVICE, "src", "2001:db8::70");
    for (let count = 0; count < 6; count += 1)
      await assertAnnounces("192.0.2.70", async () => await assertAnnounces("2001:db8::70", assertRunning));
    assert.match(ip("-6", "route", "show", "2001:db8:1::/64"), /src 2001:db8::70/);
    ip("-6", "route", "del", "2001:db8:1::/64");
    await resource.does("stop");
  });

  test("a router stays one for its neighbours", async (t) => {
    const forward = (value: number) => writeFileSync(`/proc/sys/net/ipv6/conf/${DEVICE}/forwarding`, `${value}`);
    t.after(() => forward(0));
    const resource = agents.resource("ip-address", { address: "2001:db8::71/64", device: DEVICE }, "router");
    for (const value of [0, 1]) {
      forward(value);
      await assertAnnounces("2001:db8::71", () => resource.does("start"));
      assert.equal(ip("-n", THERE, "neigh", "show", "2001:db8::71").includes("router"), value === 1);
    }
    await resource.does("stop");
  });

  for (const address of ["192.0.2.2/24", "2001:db8::2/64"]) {
    test(`the neighbour that has ${address} too is reported, until it gives it up`, async (t) => {
      const resource = agents.resource("ip-address", { address, device: DEVICE }, "twice");
      const [, mac = "none"] = /link\/ether (\S+)/.exec(ip("-n", THERE, "link", "show", DEVICE)) ?? [];
      const report = async () => (await resource.state()) + (agents.attributes.get("systole-report-twice") ?? "");
      await resource.does("start");
      await eventually(async () => (await report()).includes(mac), "the report names the neighbour");

      ip("-n", THERE, "address", "del", address, "dev", DEVICE);
      t.after(() =>
        ip("-n", THERE, "address", "add", address, "dev", DEVICE, ...(address.includes(":") ? ["nodad"] : [])),
      );
      assert.equal(await report(), "running");
      await resource.does("stop");
    });
  }

  test("an interface is found by an alternative name, and with a label", async () => {
    ip("link", "property", "add", "dev", DEVICE, "altname", "clients");
    for (const device of ["clients", `${DEVICE}:1`]) {
      ip("address", "add", "192.0.2.72/24", "dev", DEVICE, "label", `${DEVICE}:1`);
      const resource = agents.resource("ip-address", { address: "192.0.2.72/24", device }, "named");
      assert.equal(await resource.state(), "running");
      await resource.does("stop");
      assert.doesNotMatch(ip("address", "show", "dev", DEVICE), /192\.0\.2\.72/);
    }
  });

  test("a missing interface makes a monitor report `stopped` and a start fail", async () => {
    const resource = agents.resource("ip-address", { address: "192.0.2.60", device: "nope0" }, "missing");
    assert.equal(await resource.state(), "stopped");
    assert.deepEqual(await resource.call("start"), {
      outcome: "error",
      code: "arguments",
      reason: "There is no interface nope0 on this node.",
    });
    await resource.does("stop");
  });

  test("an interface that is down is a failure", async () => {
    const resource = agents.resource("ip-address", { address: "192.0.2.50", device: DEVICE }, "down");
    await resource.does("start");
    ip("-n", HERE, "link", "set", DEVICE, "down");
    assert.equal(await resource.state(), `state: interface ${DEVICE} is down`);
    await resource.does("stop");
    assert.equal(await resource.state(), "stopped");
    ip("-n", HERE, "link", "set", DEVICE, "up");
  });
});

/**
 * IPv6 is in use on a new interface when its link-local address has passed duplicate address detection: a second or
 * two.
 */
async function linkSettles(): Promise<void> {
  const settled = (namespace: string): boolean => {
    const shown = ip("-n", namespace, "address", "show", "dev", DEVICE, "scope", "link");
    return shown.includes("fe80:") && !shown.includes("tentative");
  };
  await eventually(() => settled(HERE) && settled(THERE), "link-local addresses are usable");
}

/** The kernel delivers the advertisement asynchronously, within milliseconds. */
async function neighbourLearns(address: string, mac: string): Promise<void> {
  const entry = () => ip("-n", THERE, "neigh", "show", address, "dev", DEVICE);
  await eventually(() => entry().includes(mac), `the neighbour learns ${mac}`, { state: entry, timeoutMs: 10_000 });
}
