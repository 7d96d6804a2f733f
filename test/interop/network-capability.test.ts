// Tests `ctx.network` against the kernel: its permissions, its errors, the carrier of a bridge, and many connections.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { connect, createServer } from "node:net";
import { test } from "node:test";
import { watchNetwork } from "../../runtime/os/watch/network.ts";
import { createContext } from "../../runtime/plugin-host/capabilities/context.ts";
import { createGrants } from "../../runtime/plugin-host/capabilities/grants.ts";
import { openLimits } from "../../runtime/plugin-host/capabilities/limits.ts";
import { readOnlyContext, tracelessContext } from "../../runtime/plugin-host/capabilities/read-only.ts";
import { eventually } from "../eventually.ts";
import { inNamespaces } from "../lab/namespaces.ts";

function sh(script: string): string {
  return execFileSync("sh", ["-ec", script], { encoding: "utf8" }).trim();
}

function contextWith(...network: string[]) {
  const grants = createGrants("agents/x", "r1", { network }, {}, () => undefined);
  const limits = openLimits(() => undefined).of("agents/x", "r1");
  return createContext(
    { permissions: { network }, grants, limits, state: {} },
    { signal: new AbortController().signal },
  );
}

const everything = () => contextWith("read *", "address * on *", "probe * on *", "routes *");

inNamespaces("ctx.network", {}, () => {
  sh("ip link add eth0 up type veth peer name peer; ip link set peer up; ip address add 192.0.2.1/24 dev eth0");
  const addresses = () => sh("ip -4 -o address show dev eth0").match(/(?<=inet )\S+/g);

  test("a denied call changes nothing, and neither does a check", async () => {
    const { network } = contextWith("address 192.0.2.10 on eth0");
    await network.add("eth0", [{ address: "192.0.2.10", prefix: 24 }]);
    await assert.rejects(network.remove("eth0", ["192.0.2.10", "192.0.2.1"]), { code: "permission-denied" });

    for (const { network: check } of [readOnlyContext(everything()), tracelessContext(everything())]) {
      assert.equal((await check.read("eth0"))?.addresses[1]?.isSecondary, true);
      for (const name of ["add", "remove", "announce", "replaceRoutes"])
        await assert.rejects(check[name]("eth0", []), { code: "generic" }, name);
    }
    assert.deepEqual(addresses(), ["192.0.2.1/24", "192.0.2.10/24"]);
    await network.remove("eth0", ["192.0.2.10"]);
  });

  test("errors have their codes", async (t) => {
    const { network } = everything();
    const add = (device: string, address: string, prefix = 24) => network.add(device, [{ address, prefix }]);
    await assert.rejects(add("eth9", "192.0.2.10"), { systemCode: "ENODEV" });
    await assert.rejects(add("eth0", "192.0.2.010"), { code: "arguments" });
    await assert.rejects(add("eth0", "192.0.2.10", 33), { code: "arguments" });
    const [failure] = await network.replaceRoutes("eth0", [
      { destination: "10.9.0.0/16", metric: 0, source: "10.9.0.1" },
    ]);
    assert.equal(failure?.systemCode, "EINVAL");

    process.seteuid(65_534);
    t.after(() => process.seteuid(0));
    await assert.rejects(add("eth0", "192.0.2.10"), { code: "privileges", message: /CAP_NET_ADMIN/ });
    await assert.rejects(network.probe("eth0", ["192.0.2.10"]), { code: "privileges", message: /CAP_NET_RAW/ });
  });

  test("an interface without neighbours takes an address, and nothing is sent", async () => {
    const { network } = everything();
    sh("ip tuntap add tun0 mode tun; ip link set tun0 up");
    assert.equal(await network.add("tun0", [{ address: "203.0.113.1", prefix: 32 }], { announce: true }), undefined);
    assert.deepEqual(
      [(await network.read("tun0"))?.hasNeighbours, await network.probe("tun0", ["203.0.113.1"])],
      [false, []],
    );
  });

  test("a removal resets all connections of its addresses, and no others", async (t) => {
    const { network } = everything();
    const removed = ["192.0.2.20", "2001:db8::20", "192.0.2.21"];
    await network.add(
      "eth0",
      removed.map((address) => ({ address, prefix: 24 })),
    );
    const server = createServer((socket) => socket.on("error", () => undefined).unref()).listen(7000, "::");
    t.after(() => server.close());
    await once(server, "listening");

    for (const host of [...removed, "192.0.2.1"])
      for (let count = 0; count < 100; count += 1) {
        const client = connect({ host, port: 7000, localAddress: host.includes(":") ? "::1" : "127.0.0.1" });
        t.after(() => client.destroy());
        await once(
          client.on("error", () => undefined),
          "connect",
        );
      }
    assert.equal(await network.remove("eth0", removed, { resetConnections: true }), undefined);
    const left = sh("ss -Htn sport :7000").match(/\S+(?=:7000)/g) ?? [];
    assert.deepEqual([left.length, new Set(left).size], [100, 1]);
  });

  test("a bridge, and what is on top of it, has a carrier while an uplink has", async (t) => {
    const { network } = everything();
    let watched: boolean[] = [];
    t.after(watchNetwork((state) => (watched = ["br0", "top"].map(state.hasCarrier))));
    const expect = (wanted: boolean) =>
      eventually(async () => {
        const read = await Promise.all(["br0", "top"].map(async (name) => (await network.read(name))?.hasCarrier));
        return [...read, ...watched].join() === [wanted, wanted, wanted, wanted].join();
      }, `the carrier is ${wanted}`);

    // A bridge of guests alone has the kernel's carrier.
    sh(`ip netns add switch; ip link add br0 up type bridge; ip link add top link br0 up type macvlan
      ip link add guest up master br0 type veth peer name guest-end; ip link set guest-end up`);
    await expect(true);
    sh("ip link add uplink up master br0 type veth peer name port netns switch");
    await expect(false);
    sh("ip -n switch link set port up");
    await expect(true);
    sh("bridge link set dev uplink state 0");
    await expect(false);
    sh("bridge link set dev uplink state 3");
    await expect(true);

    // Beside any other kind of port, a veth leads to a container.
    sh("ip link add card master br0 type vxlan id 1 dstport 4789");
    await expect(false);
    sh("ip link set card up");
    await expect(true);
  });
});
