// Tests ip-address where it could disconnect a node: routes that others claim or change (`source`), and the node's own
// address.
//
// With `source`, a resource makes its address the source address of the routes. The tests call such a resource "a
// source".

import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { type TestContext, test } from "node:test";
import { inNamespaces } from "../lab/namespaces.ts";
import { AgentHarness } from "./agent-harness.ts";

/** Makes a monitor a probe. */
const PROBE = { intervalMs: 0 };

function sh(script: string): string {
  return execFileSync("sh", ["-ec", script], { encoding: "utf8" }).trim();
}

function routes(): readonly string[] {
  return sh("ip -4 route show dev eth0").split(/\s*\n/).sort();
}

function sourceFor(target = "198.51.100.1"): string | undefined {
  return / src (\S+)/.exec(sh(`ip route get ${target}`))?.[1];
}

/** A new eth0 with the node's own address and a default route. */
function reset(own = "192.0.2.1/24"): void {
  spawnSync("ip", ["link", "del", "eth0"]);
  sh(`ip link add eth0 type veth peer name peer; ip link set peer up; ip link set eth0 up
    until ip link show eth0 | grep -q 'state UP'; do sleep 0.05; done
    ip address add ${own} dev eth0; ip route add default via 192.0.2.254 dev eth0 onlink`);
}

/**
 * Starts a plugin host, so that the agent runs in a separate process. Returns a function that defines a resource in it.
 */
function newHost(t: TestContext) {
  const agents = new AgentHarness();
  t.after(() => agents.close());
  return (id: string, address: string, source = "true") => ({
    ...agents.resource("ip-address", { address, device: "eth0", source }, id),
    report: () => agents.attributes.get(`systole-report-${id}`) ?? "",
  });
}

inNamespaces("ip-address and the node's routes", {}, () => {
  test("an adopted address is set up like a started one, also after an earlier stop, but not by a probe or while unmanaged", async (t) => {
    reset();
    const before = routes();
    const resource = newHost(t);
    const [vip, version6] = [resource("a", "192.0.2.10/24"), resource("b", "2001:db8::10/64", "false")];

    for (let round = 0; round < 2; round += 1) {
      sh("ip address add 192.0.2.10/24 dev eth0; ip address add 2001:db8::10/64 dev eth0 nodad");
      for (const agent of [vip, version6]) assert.equal(await agent.state(PROBE), "running");
      assert.equal(await vip.state({ meta: { systole_placement_unmanaged: "true" } }), "running");
      assert.deepEqual(routes(), before);

      for (const agent of [vip, version6]) assert.equal(await agent.state(), "running");
      assert.equal(sourceFor("192.0.2.77"), "192.0.2.10");
      assert.match(sh("ip -6 address show dev eth0 deprecated"), /2001:db8::10/);

      for (const agent of [vip, version6]) await agent.does("stop");
      assert.deepEqual(routes(), before);
    }
  });

  test("of two default routes with one metric, the first stays in use, and both survive", async (t) => {
    reset();
    sh("ip route append default via 192.0.2.249 dev eth0");
    const [before, vip] = [sh("ip -4 route"), newHost(t)("a", "192.0.2.10/24")];

    await vip.does("start");
    assert.match(sh("ip route get 198.51.100.1"), /via 192.0.2.254 .*src 192.0.2.10/);
    assert.deepEqual([await vip.state(), vip.report().includes("degraded")], ["running", false]);
    await vip.does("stop");
    assert.equal(sh("ip -4 route"), before);
  });

  for (const [address, source] of [
    ["192.0.2.10/24", "false"],
    ["192.0.2.10/32", "true"],
  ])
    test(`${address} survives a renewal of the node's own address, and its stop leaves no route behind`, async (t) => {
      reset();
      sh(
        "echo 0 >/proc/sys/net/ipv4/conf/all/promote_secondaries; echo 0 >/proc/sys/net/ipv4/conf/eth0/promote_secondaries",
      );
      const [before, vip] = [sh("ip -4 route show 192.0.2.0/24"), newHost(t)("a", address, source)];

      await vip.does("start");
      sh("ip address del 192.0.2.1/24 dev eth0; ip address add 192.0.2.1/24 dev eth0");
      assert.equal(await vip.state(), "running");
      await vip.does("stop");
      assert.equal(sh("ip -4 route show 192.0.2.0/24"), before);
    });

  test("an address on an interface that was renamed keeps running, and a stop removes it", async (t) => {
    reset();
    const vip = newHost(t)("a", "192.0.2.10/24", "false");
    await vip.does("start");
    sh("ip link set eth0 down; ip link set eth0 name lan0; ip link set lan0 up");
    try {
      assert.equal(await vip.state(), "running");
      await vip.does("stop");
      assert.doesNotMatch(sh("ip address"), /192.0.2.10/);
    } finally {
      sh("ip link del lan0");
    }
  });

  for (const [name, ownAddress, prefix, inTwoProcesses] of [
    ["in one process", "192.0.2.1/24", 24, false],
    ["in two processes", "192.0.2.1/24", 24, true],
    ["without a route to the network", "192.0.2.1/32", 32, false],
  ] as const) {
    test(`of two sources ${name}, the first keeps the routes until it stops`, async (t) => {
      reset(ownAddress);
      const before = routes();
      const vip = newHost(t);
      const [first, second] = [
        vip("a", `192.0.2.10/${prefix}`),
        (inTwoProcesses ? newHost(t) : vip)("b", `192.0.2.11/${prefix}`),
      ];
      await first.does("start");
      await second.does("start");
      for (const one of [second, first, second]) {
        assert.equal(await one.state(), "running");
        assert.equal(sourceFor(), "192.0.2.10");
      }
      assert.equal(first.report(), "");
      assert.match(second.report(), /degraded.*192\.0\.2\.10/);
      await first.does("stop");
      assert.deepEqual([await second.state(), second.report(), sourceFor()], ["running", "", "192.0.2.11"]);
      await second.does("stop");
      assert.deepEqual(routes(), before);
    });
  }

  test("two sources start and stop at the same time", async (t) => {
    reset();
    const before = routes();
    const vip = newHost(t);
    const both = [vip("a", "192.0.2.10/24"), vip("b", "192.0.2.11/24")];
    await Promise.all(both.map((one) => one.does("start")));
    assert.deepEqual(await Promise.all(both.map((one) => one.state())), ["running", "running"]);
    assert.equal(sourceFor(), sourceFor("192.0.2.2"));
    await Promise.all(both.map((one) => one.does("stop")));
    assert.deepEqual(routes(), before);
  });

  test("a stop keeps the routes when their previous source is gone", async (t) => {
    reset();
    const before = routes();
    sh("ip address add 192.0.2.5/24 dev eth0; ip route replace default via 192.0.2.254 dev eth0 onlink src 192.0.2.5");
    const vip = newHost(t)("a", "192.0.2.10/24");
    await vip.does("start");
    sh("ip address del 192.0.2.5/24 dev eth0");
    await vip.does("stop");
    assert.deepEqual([await vip.state(), routes()], ["stopped", before]);
  });

  test("a monitor adopts new and rewritten routes, and a stop restores no deleted route", async (t) => {
    reset();
    const vip = newHost(t)("a", "192.0.2.10/24");
    sh("ip route add 203.0.113.128/25 via 192.0.2.3");
    await vip.does("start");
    const renewed = "default via 192.0.2.253 proto dhcp src 192.0.2.1";
    sh(`ip route replace ${renewed}; ip route add 203.0.113.0/25 via 192.0.2.2; ip address add 10.9.0.1/24 dev eth0`);
    assert.deepEqual([await vip.state(PROBE), sourceFor()], ["running", "192.0.2.1"]);
    assert.deepEqual([await vip.state(), vip.report()], ["running", ""]);
    assert.deepEqual(["198.51.100.1", "203.0.113.1", "10.9.0.2"].map(sourceFor), [
      "192.0.2.10",
      "192.0.2.10",
      "10.9.0.1",
    ]);
    sh("ip route del 203.0.113.128/25; ip address del 10.9.0.1/24 dev eth0");
    await vip.does("stop");
    assert.deepEqual(routes(), [
      "192.0.2.0/24 proto kernel scope link src 192.0.2.1",
      "203.0.113.0/25 via 192.0.2.2",
      renewed,
    ]);
  });

  for (const next of ["stop", "start", "monitor"])
    test(`a source that is removed by hand leaves the node connected, and a ${next} restores its routes`, async (t) => {
      reset();
      const before = routes();
      const vip = newHost(t)("a", "192.0.2.10/24");
      await vip.does("start");
      sh("ip address del 192.0.2.10/24 dev eth0");
      assert.deepEqual(["198.51.100.1", "192.0.2.2"].map(sourceFor), ["192.0.2.1", "192.0.2.1"]);
      assert.doesNotMatch(sh("ip route get 192.0.2.2"), /via/);

      if (next === "start") assert.equal(await vip.state(PROBE), "stopped");
      if (next === "start") await vip.does("start");
      if (next === "monitor") sh("ip address add 192.0.2.10/24 dev eth0");
      if (next !== "stop") assert.deepEqual([await vip.state(), sourceFor()], ["running", "192.0.2.10"]);
      await vip.does("stop");
      assert.deepEqual(routes(), before);
    });

  test("a broadcast address and a prefix that has lost a digit are not started", async (t) => {
    reset();
    const resource = newHost(t);
    for (const [id, address] of Object.entries({ a: "192.0.2.255/24", b: "192.0.2.10/2" }))
      await assert.rejects(resource(id, address).does("start"));
    await resource("c", "192.0.2.255/23").does("start");
    assert.equal(sh("ip -4 -o address show dev eth0").split("\n").length, 2);
  });

  test("a route that cannot be changed is a warning", async (t) => {
    reset();
    const vip = newHost(t)("a", "192.0.2.10/24");
    await vip.does("start");
    // Its gateway is unreachable afterwards, so the kernel refuses to change it.
    sh("ip route add 10.9.0.1 dev eth0; ip route add 203.0.113.0/24 via 10.9.0.1; ip route del 10.9.0.1");
    assert.equal(await vip.state(), "running");
    assert.match(vip.report(), /degraded.*203\.0\.113\.0/);
    await vip.does("stop");
  });

  test("the local end of a point-to-point link is not mistaken for another source", async (t) => {
    reset("192.0.2.1 peer 192.0.2.2");
    const vip = newHost(t)("a", "192.0.2.10");
    await vip.does("start");
    assert.equal(sourceFor("192.0.2.2"), "192.0.2.10");
  });

  test("the route to a source's network is removed with its only address", async (t) => {
    reset();
    const before = routes();
    const vip = newHost(t)("a", "203.0.113.10/24");
    await vip.does("start");
    await vip.does("stop");
    assert.deepEqual(routes(), before);
  });

  test("a source keeps the settings of its routes, and replaces no route of another interface", async (t) => {
    reset();
    t.after(() => sh("ip link del eth1"));
    sh(`ip link add eth1 up type veth peer name peer1; ip link set peer1 up; ip route add 10.8.0.0/16 dev eth1
      ip route append 10.8.0.0/16 dev eth0; ip route add 10.9.0.0/16 via 192.0.2.2 mtu 1400 initcwnd 20 realm 7 metric 5
      ip address add 2001:db8::1/64 dev eth0 nodad; ip route add 2001:db8:9::/64 via 2001:db8::2 pref high expires 900`);
    const all = () => sh("ip route; ip -6 route show 2001:db8:9::/64").replace(/expires \d+/, "expires");
    const before = all();
    const vip = newHost(t)("a", "192.0.2.10/24 2001:db8::10/64");

    await vip.does("start");
    assert.deepEqual([await vip.state(), sourceFor("10.9.0.1")], ["running", "192.0.2.10"]);
    assert.equal(sourceFor("2001:db8:9::1"), "2001:db8::10");
    assert.match(vip.report(), /degraded.*10\.8\.0\.0/);
    await vip.does("stop");
    assert.equal(all(), before);
  });

  test("without `source`, an address with a narrower network is not the source either", async (t) => {
    reset();
    const vip = newHost(t)("a", "192.0.2.10/28", "false");
    await vip.does("start");
    assert.equal(sourceFor("192.0.2.5"), "192.0.2.1");
  });

  test("without `source`, addresses yield to the node's own when that is added again, and not to each other", async (t) => {
    reset();
    const vip = newHost(t);
    const both = [vip("a", "192.0.2.10/24", "false"), vip("b", "192.0.2.11/24", "false")];
    const monitorAll = async () => {
      for (const one of both) assert.equal(await one.state(), "running");
      return sourceFor("192.0.2.5");
    };
    for (const one of both) await one.does("start");

    sh("echo 1 > /proc/sys/net/ipv4/conf/eth0/promote_secondaries; ip address del 192.0.2.1/24 dev eth0");
    const alone = await monitorAll();
    assert.deepEqual([await monitorAll(), await monitorAll()], [alone, alone]);
    sh("ip address add 192.0.2.1/24 dev eth0");
    await monitorAll();
    assert.deepEqual([await monitorAll(), sourceFor()], ["192.0.2.1", "192.0.2.1"]);
  });

  test("the address of the node's cluster link is never removed, and any other that was found is", async (t) => {
    reset();
    sh("ip address add 192.0.2.10/24 dev eth0");
    // This process is the node.
    const link = createSocket("udp4").bind(7001, "192.0.2.1");
    t.after(() => link.close());
    await once(link, "listening");
    const vip = newHost(t);
    const [typo, found] = [vip("typo", "192.0.2.1/24", "false"), vip("found", "192.0.2.10/24", "false")];
    assert.deepEqual([await typo.state(PROBE), await found.state(PROBE), found.report()], ["running", "running", ""]);
    assert.match(typo.report(), /degraded.*192\.0\.2\.1 /);
    for (const one of [typo, found]) {
      await one.does("stop");
      assert.equal(await one.state(PROBE), "stopped");
    }
    assert.deepEqual(sh("ip -4 -o address show dev eth0").match(/(?<=inet )\S+/g), ["192.0.2.1/24"]);
    const started = await typo.call("start");
    assert.equal(started.outcome === "error" && started.code, "not-configured");
  });
});
