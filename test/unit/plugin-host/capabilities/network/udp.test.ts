// Tests the UDP sockets of plugins, with broadcast and multicast, on the loopback interface.

import assert from "node:assert/strict";
import { test } from "node:test";
import { grantedUdp } from "../../../../../runtime/plugin-host/capabilities/network/udp.ts";

const GROUP = "239.66.7.8";
const ANY = "0.0.0.0";
const granted = { check: () => undefined, allows: () => true, isParameterHost: () => false };

test("a socket receives from its groups and broadcast, and sends to them over its interface", async (t) => {
  const closing = new AbortController();
  t.after(() => closing.abort());
  const warnings: string[] = [];
  const udp = grantedUdp(granted, closing.signal, (text) => warnings.push(text));
  const received: string[] = [];
  const both = new Promise<void>((resolve) => {
    const receive = (bytes: Uint8Array): void => {
      received.push(new TextDecoder().decode(bytes));
      if (received.length === 2) resolve();
    };
    void udp
      .bind({ address: ANY, port: 0, groups: [{ address: GROUP, device: "lo" }] }, receive)
      .then(async (receiver) => {
        const sender = await udp.bind({ address: ANY, port: 0, device: "lo" }, () => undefined);
        sender.send(new TextEncoder().encode("to the group"), GROUP, receiver.port);
        sender.send(new TextEncoder().encode("to everyone"), "255.255.255.255", receiver.port);
      });
  });
  await both;
  assert.deepEqual(received.sort(), ["to everyone", "to the group"]);
  assert.deepEqual(warnings, []);
});

test("while an interface is missing, nothing is sent, and that is logged once", async (t) => {
  const closing = new AbortController();
  t.after(() => closing.abort());
  const warnings: string[] = [];
  const udp = grantedUdp(granted, closing.signal, (text) => warnings.push(text));
  const sender = await udp.bind({ address: ANY, port: 0, device: "none7" }, () => undefined);
  for (const address of [GROUP, "255.255.255.255"]) sender.send(new Uint8Array(1), address, 9);
  assert.equal(warnings.length, 1);
  assert.match(String(warnings), /^The network interface none7 has no IPv4 address or no carrier\./);
  await sender.close();
});

test("a group needs a permission as any address does", async () => {
  const refusing = {
    ...granted,
    check(request: unknown) {
      if (JSON.stringify(request).includes(GROUP)) throw new Error("refused");
    },
  };
  const udp = grantedUdp(refusing, new AbortController().signal, () => undefined);
  const bound = udp.bind({ address: ANY, port: 0, groups: [{ address: GROUP, device: "lo" }] }, () => undefined);
  await assert.rejects(bound, /refused/);
});

test("a socket whose call ends while it is opened does not stay open", async () => {
  const bind = async (signal: AbortSignal, port: number) =>
    await grantedUdp(granted, signal, () => undefined).bind({ address: "127.0.0.1", port }, () => undefined);
  const first = await bind(new AbortController().signal, 0);
  await first.close();
  const closing = new AbortController();
  const bound = bind(closing.signal, first.port);
  closing.abort();
  await assert.rejects(bound, { name: "AbortError" });
  await (await bind(new AbortController().signal, first.port)).close();
});
