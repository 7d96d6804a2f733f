// The udp transport on a machine that lacks the address of a link.

import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as turn } from "node:timers/promises";
import { AgentError, type Udp } from "systole/sdk";
import { createFakeWorld } from "systole/sdk/testing";
import udp from "../../../../plugins/comms/udp.ts";

const [FIRST, SECOND] = ["192.0.2.1", "198.51.100.1"];

/** `refusals` maps an address to the error with which its bind fails. `second()` lets one retry interval pass. */
function machine(refusals: Map<string, string>) {
  const bound = new Set<string>();
  const sent: string[] = [];
  const sleepers: (() => void)[] = [];
  const network: Udp = {
    async bind({ address, port }) {
      if (refusals.has(address))
        throw new AgentError("generic", `${address} cannot be bound (${refusals.get(address)}).`);
      bound.add(address);
      return { port, send: (_bytes, to) => void sent.push(to), close: async () => void bound.delete(address) };
    },
  };
  const ctx = {
    ...createFakeWorld().context({}),
    udp: network,
    sleep: () => new Promise<void>((wake) => sleepers.push(wake)),
    self: { id: "n1", addresses: [`${FIRST}:7000`, `${SECOND}:7000`] },
    peers: [{ id: "n2", addresses: ["192.0.2.2:7000", "198.51.100.2:7000"] }],
  };
  const second = async (): Promise<void> => {
    for (const wake of sleepers.splice(0)) wake();
    await turn();
  };
  return { bound, sent, second, open: () => udp.spec.open({ datagram: () => undefined }, ctx) };
}

test("a link without its address is down, and is used as soon as the address is there", async () => {
  const refusals = new Map([[FIRST, "EADDRNOTAVAIL"]]);
  const { open, second, sent } = machine(refusals);
  const connection = await open();
  const sendOnBoth = () => {
    for (const link of [0, 1]) connection.send("n2", link, new Uint8Array(1));
    return sent.splice(0);
  };
  await second();
  assert.deepEqual([connection.links, connection.downLinks?.(), sendOnBoth()], [2, [0], ["198.51.100.2"]]);
  refusals.clear();
  await second();
  assert.deepEqual([connection.downLinks?.(), sendOnBoth()], [[], ["192.0.2.2", "198.51.100.2"]]);
});

test("nothing is bound after close", async () => {
  const refusals = new Map([[SECOND, "EADDRNOTAVAIL"]]);
  const { open, second, bound } = machine(refusals);
  await (await open()).close();
  refusals.clear();
  await second();
  assert.deepEqual([...bound], []);
});

test("the node does not start without any address, or with a port that is in use", async () => {
  for (const code of ["EADDRNOTAVAIL", "EADDRINUSE"]) {
    const { open, bound } = machine(
      new Map([
        [FIRST, "EADDRNOTAVAIL"],
        [SECOND, code],
      ]),
    );
    await assert.rejects(open(), new RegExp(code));
    assert.deepEqual([...bound], []);
  }
  const { open, bound } = machine(new Map([[SECOND, "EADDRINUSE"]]));
  await assert.rejects(open(), /EADDRINUSE/);
  assert.deepEqual([...bound], []);
});
