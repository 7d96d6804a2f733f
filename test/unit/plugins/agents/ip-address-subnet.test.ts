// Which interface an address gets without `device`.

import assert from "node:assert/strict";
import { test } from "node:test";
import { createFakeWorld } from "systole/sdk/testing";
import { readAddresses } from "../../../../plugins/agents/ip-address/addresses.ts";
import { interfacesOf, onlyInterface } from "../../../../plugins/agents/ip-address/subnet.ts";

const INTERFACES = {
  lo: ["127.0.0.1/8", "192.0.2.80/32"],
  wide: ["10.0.0.1/8"],
  narrow: ["10.1.0.1/20", "2001:db8::1/64"],
  one: ["192.0.2.1/24"],
  two: ["198.51.100.1/24", "10.9.9.9/32"],
  three: ["198.51.100.2/24"],
};

async function deviceOf(address: string, interfaces = INTERFACES, state = new Map()): Promise<string> {
  const fakes = Object.entries(interfaces).map(([name, addresses]) => [name, { addresses }]);
  const ctx = { ...createFakeWorld({ interfaces: Object.fromEntries(fakes) }).context({ address }), state };
  return onlyInterface(await interfacesOf(ctx, readAddresses(address, undefined)), ctx.params).name;
}

test("the narrowest subnet decides, unless an interface has the address already", async () => {
  assert.equal(await deviceOf("10.1.15.255"), "narrow");
  assert.equal(await deviceOf("10.1.16.0"), "wide");
  assert.equal(await deviceOf("2001:DB8:0::10/64 10.1.0.2"), "narrow");
  assert.equal(await deviceOf("10.9.9.9"), "two");
  assert.equal(await deviceOf("192.0.2.80"), "one", "an alias on the loopback interface is not the virtual IP");
});

test("no interface, or several, is an error of this node", async () => {
  for (const address of ["203.0.113.1", "2001:db9::1", "198.51.100.3", "10.1.0.2 192.0.2.9"])
    await assert.rejects(deviceOf(address), { code: "arguments" }, address);
});

test("an interface that has lost its subnet is remembered, for the same address only", async () => {
  const state = new Map();
  const dark = { ...INTERFACES, one: [] };
  await deviceOf("192.0.2.9", INTERFACES, state);

  assert.equal(await deviceOf("192.0.2.9", dark, state), "one");
  await assert.rejects(deviceOf("203.0.113.1", dark, state), { code: "arguments" });
});
