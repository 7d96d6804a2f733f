// The deprecated names of released APIs do the same as their replacements.

import assert from "node:assert/strict";
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { test } from "node:test";
import dummy from "../../../plugins/agents/dummy.ts";
import { FakeBmc, FakePdu, Outlets, serveUdp, type Trouble, testCluster } from "../../../runtime/testing/mod.ts";
import { connectUdp } from "../../../sdk/mod.ts";
import { createFakeWorld } from "../../../sdk/testing/mod.ts";

test("cut, pass, mend, calm and story", async () => {
  const setup = { resources: { web: { agent: dummy } } };
  const [old, current] = [await testCluster(setup), await testCluster(setup)];
  old.cut("n1");
  await old.pass(5_000);
  old.mend();
  await old.calm();
  current.isolate("n1");
  await current.advance(5_000);
  current.heal();
  await current.settle();
  assert.equal(old.isOn("n1"), false);
  assert.deepEqual(old.story, current.log);
});

test("trouble, truth and reads", () => {
  const outlets = new Outlets(["a"]);
  const trouble: Trouble = { liesAboutOff: true };
  outlets.trouble = trouble;
  outlets.switch("a", "off");
  assert.deepEqual([outlets.faults, outlets.trouble], [trouble, trouble]);
  assert.deepEqual([outlets.truth("a"), outlets.reads("a")], ["on", "off"]);
});

test("hear of a fake device", (t) => {
  for (const device of [new FakeBmc(), new FakePdu()]) {
    t.mock.method(device, "receive", (bytes: Uint8Array) => [bytes]);
    assert.deepEqual(device.hear(Uint8Array.of(7)), [Uint8Array.of(7)]);
  }
});

test("a served device may have hear or receive", async (t) => {
  const echo = (bytes: Uint8Array) => [bytes];
  for (const device of [{ hear: echo }, { receive: echo }]) {
    const [served, client] = [await serveUdp(device), createSocket("udp4")];
    t.after(() => Promise.all([served.close(), client.close()]));
    client.send("ping", served.port, served.address);
    assert.equal(String((await once(client, "message"))[0]), "ping");
  }
});

test("ask and tell of a UDP client", async () => {
  const received: number[] = [];
  const device = ([byte = 0]: Uint8Array) => (received.push(byte) === 2 ? [Uint8Array.of(42)] : []);
  const world = createFakeWorld({ peers: { "192.0.2.1:161": device } });
  const peer = await connectUdp(world.context({}), { address: "192.0.2.1", port: 161 });
  const question = { ask: (attempt: number) => Uint8Array.of(attempt), read: ([byte]: Uint8Array) => byte };
  assert.equal(await peer.ask(question), 42);
  assert.equal(await peer.ask({ ...question, tries: 1 }), undefined);
  peer.tell(Uint8Array.of(9));
  assert.deepEqual(received, [1, 2, 1, 9]);
});
