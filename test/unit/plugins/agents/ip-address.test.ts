// When ip-address announces, what a move costs, and how it takes over from the agent of 0.4.0.

import assert from "node:assert/strict";
import { test } from "node:test";
import { createFakeWorld } from "systole/sdk/testing";
import ipAddress from "../../../../plugins/agents/ip-address/mod.ts";
import { interceptContext } from "../../../../sdk/testing/intercept.ts";

const { monitor, start, stop } = ipAddress.spec;
const VIP = "192.0.2.10";

function site(resource: string, more = {}) {
  const instances = [{ instance: resource, node: "node1", role: "running" }] as const;
  const world = createFakeWorld({ resource, instances, interfaces: { eth0: { addresses: ["192.0.2.1/24"] } } });
  const params = { address: `${VIP}/24`, device: "eth0", source: false, announceFor: 0, ...more };
  const eth0 = world.interfaces.get("eth0") ?? assert.fail();
  return { world, eth0, context: (intervalMs = 0) => world.context(params, { intervalMs }) };
}

test("a start spreads its announcements only if told to, and requests a monitor to repeat them", async () => {
  for (const announceFor of [0, 3_000]) {
    const { world, eth0, context } = site("spread", { announceFor });
    const sleeps: number[] = [];
    await start({ ...context(), sleep: async (ms) => void sleeps.push(ms) });
    assert.deepEqual([eth0.announced, world.rechecks], [[VIP, VIP, VIP], [200]]);
    assert.deepEqual(sleeps, announceFor === 0 ? [] : [1_000, 2_000]);
  }
});

test("only the holder announces; early monitors follow a start and a lost carrier", async () => {
  const { world, eth0, context } = site("holder");
  const monitors = async (count: number) => {
    for (let done = 0; done < count; done += 1) await monitor(context(10_000));
    return [eth0.announced.splice(0).length, world.rechecks.splice(0).length];
  };
  await start(context());
  assert.deepEqual(await monitors(6), [3 + 6, 1 + 3]);

  eth0.hasCarrier = false;
  assert.deepEqual(await monitors(2), [0, 0]);
  eth0.hasCarrier = true;
  assert.deepEqual(await monitors(6), [6, 3]);

  world.instances.length = 0;
  assert.deepEqual(await monitors(1), [0, 0]);
});

test("between the removal and the first announcement, a move only reads", async () => {
  const { context } = site("move");
  const calls: string[] = [];
  const recorded = () =>
    interceptContext(context(), { params: context().params }, (name, args, send) => {
      calls.push(name);
      return send(args);
    });
  await start(context());
  await stop(recorded());
  assert.equal(await monitor(recorded()), "stopped");
  await start(recorded());

  assert.deepEqual(calls.slice(0, calls.indexOf("network.add")), [
    ...["network.read", "network.remove"],
    ...["network.read", "schedule.intervalMs"],
    ...["network.read", "cluster.nodes"],
  ]);
});

test("a stop restores the routes that 0.4.0 has saved", async () => {
  const { eth0, context } = site("upgraded", { source: true });
  const saved = [
    "default via 192.0.2.254 proto dhcp src 192.0.2.1 metric 100",
    "198.51.100.7 scope link src 192.0.2.2",
  ];
  await context().state.set("routes", JSON.stringify(saved.map((line) => line.split(" "))));
  eth0.addresses.push(`${VIP}/24`);
  eth0.routes = [
    { destination: "0.0.0.0/0", metric: 100, gateway: "192.0.2.254", source: VIP },
    { destination: "198.51.100.7/32", metric: 0, source: VIP },
  ];

  assert.equal(await monitor(context(10_000)), "running");
  await stop(context());
  assert.deepEqual(
    [eth0.addresses, eth0.routes.map(({ source }) => source)],
    [["192.0.2.1/24"], ["192.0.2.1", "192.0.2.2"]],
  );
});

test("it refuses an address that another node has reported as its own", async () => {
  for (const address of ["192.0.2.2/24", "2001:DB8::2/64"]) {
    const { world, context } = site("typo", { address });
    world.others.set("node2", new Map([["own-address-typo", "192.0.2.2 2001:db8:0:0:0:0:0:2"]]));
    await assert.rejects(start(context()), { code: "not-configured" });
  }
});

test("the fake reports IPv6 in its shortest spelling, and forgets the mark of a removed address", async () => {
  const { eth0, context } = site("fake");
  const { network } = context();
  await network.add("eth0", [{ address: "2001:DB8:0::10", prefix: 64, isDeprecated: true }]);
  assert.equal((await network.read("eth0"))?.addresses[1]?.address, "2001:db8::10");
  await network.remove("eth0", ["2001:db8::10"]);
  assert.deepEqual([eth0.addresses, eth0.deprecated], [["192.0.2.1/24"], []]);
});
