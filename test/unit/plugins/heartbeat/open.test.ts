// Opening the transport: its first messages, their recipients and generation, and its startup errors.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Udp } from "systole/sdk";
import { createFakeNetwork, createFakeWorld, type FakeWorld } from "systole/sdk/testing";
import { text, textOf } from "../../../../plugins/comms/heartbeat/codec.ts";
import { readDatagram, writeDatagram } from "../../../../plugins/comms/heartbeat/datagram.ts";
import { complete, type Message } from "../../../../plugins/comms/heartbeat/message.ts";
import heartbeat from "../../../../plugins/comms/heartbeat/mod.ts";
import { KEYS } from "./lan.ts";

const AUTHKEYS = "auth 1\n1 sha1 labkey\n";
const HA_CF = `
ucast eth0 192.0.2.1
ucast eth0 192.0.2.2
ucast eth0 192.0.2.3
node a b c
pacemaker respawn
`;
const FILES = { haCf: "/etc/ha.d/ha.cf", authkeys: "/etc/ha.d/authkeys" };

function worldOf(haCf = HA_CF, authkeys = AUTHKEYS): FakeWorld {
  return createFakeWorld({ node: "A", files: { [FILES.haCf]: haCf, [FILES.authkeys]: authkeys } });
}

/** Opens node A; its sleeps never finish. */
async function openIn(world: FakeWorld, udp: Udp, addresses = ["192.0.2.1:694"], others = ["B"]) {
  const peers = others.map((id) => ({ id, addresses: ["192.0.2.2:694"] }));
  const ctx = {
    ...world.context(FILES),
    udp,
    peers,
    self: { id: "A", addresses },
    sleep: () => new Promise<void>(() => {}),
  };
  return await heartbeat.spec.open({ datagram: () => undefined }, ctx);
}

interface Sent {
  readonly to: string;
  readonly message: Message;
  readonly size: number;
}

/** The UDP payload of an Ethernet frame over IPv4. */
const ETHERNET_BYTES = 1_472;
/** What a datagram would grow by if its sender and recipient had names of 64 characters instead of one. */
const LONGER_NAMES_BYTES = 126;

/** Records every sent datagram with its address. */
function recorder(): { readonly udp: Udp; readonly sent: Sent[] } {
  const sent: Sent[] = [];
  const bind: Udp["bind"] = async ({ port }) => ({
    port,
    send(bytes, to) {
      const message = readDatagram(bytes, KEYS);
      assert.ok(typeof message !== "string");
      sent.push({ to, message, size: bytes.length });
    },
    close: async () => undefined,
  });
  return { udp: { bind }, sent };
}

test("each incarnation begins with a status in a higher generation, sent to all others", async () => {
  const world = worldOf();
  const { udp, sent } = recorder();
  for (let incarnation = 0; incarnation < 3; incarnation += 1) await (await openIn(world, udp)).close();
  const first = sent.filter(({ message }) => message.seq === 1);
  assert.deepEqual(
    first.map(({ to, message }) => `${to} ${message.from} ${textOf(message.fields, "st")}`),
    [
      ...["192.0.2.2 a init", "192.0.2.3 a init", "192.0.2.2 a init"],
      ...["192.0.2.3 a init", "192.0.2.2 a init", "192.0.2.3 a init"],
    ],
  );
  const generations = first.map(({ message }) => message.generation ?? 0).filter((_, index) => index % 2 === 0);
  const [one = 0, two = 0, three = 0] = generations;
  assert.ok(one > 1_700_000_000 && two > one && three > two, generations.join());
});

test("a state file without a number does not lock the node out of the Heartbeat cluster", async () => {
  const world = worldOf();
  const { udp, sent } = recorder();
  const get = async (): Promise<string> => "\u0000";
  const connection = await openIn(
    {
      ...world,
      context: (params) => {
        const ctx = world.context(params);
        return { ...ctx, state: { ...ctx.state, get } };
      },
    },
    udp,
  );
  assert.ok((sent[0]?.message.generation ?? 0) > 1_700_000_000);
  await connection.close();
});

test("names that differ only in case are refused, because Heartbeat treats them as one", async () => {
  for (const others of [["a"], ["B", "b"]])
    await assert.rejects(
      openIn(worldOf(), recorder().udp, undefined, others),
      /node names are case-insensitive, so .* collide/,
    );
});

test("a Systole datagram goes only to its destination, and fits an Ethernet frame", async () => {
  const { udp, sent } = recorder();
  const connection = await openIn(worldOf(), udp);
  sent.length = 0;
  connection.send("B", 0, new Uint8Array(heartbeat.spec.provides.maxBytes));
  assert.deepEqual(
    sent.map(({ to, message }) => [to, message.type, message.to]),
    [["192.0.2.2", "NS_systole", "b"]],
  );
  assert.ok((sent[0]?.size ?? 0) + LONGER_NAMES_BYTES <= ETHERNET_BYTES, `${sent[0]?.size} bytes`);
  await connection.close();
});

test("a holder of Heartbeat's key cannot make a node send without limit", async (t) => {
  t.mock.method(performance, "now", () => 1_000);
  const { udp, sent } = recorder();
  let hear: (bytes: Uint8Array) => void = () => undefined;
  const bind: Udp["bind"] = async (local, receive) => {
    hear = (bytes) => receive(bytes, "192.0.2.2", 694);
    return await udp.bind(local, receive);
  };
  const connection = await openIn(worldOf(), { bind });
  const origin = { name: "b", generation: 1, uuid: new Uint8Array(16), epochMs: 1_700_000_000_000 };
  const send = (seq: number, type: string) =>
    hear(writeDatagram(complete(origin, [text("t", type), text("dest", "a"), text("st", "up")], 0, seq), KEYS));
  send(1, "status");
  // Each request would get a response to two nodes.
  for (let seq = 2; seq < 3_000; seq += 1) send(seq, "reqnodes");
  assert.ok(sent.length > 1_000 && sent.length < 4_100, `${sent.length} datagrams`);
  await connection.close();
});

test("startup errors are reported with the remedy", async () => {
  const start = async (world: FakeWorld, addresses?: string[]) => await openIn(world, recorder().udp, addresses);
  const missing = createFakeWorld({ node: "A" });
  await assert.rejects(start(missing), /ha\.cf is missing\. Copy it from another node/);
  await assert.rejects(start(worldOf("node a")), /ha\.cf cannot be used: it has no line ucast, bcast or mcast/);
  await assert.rejects(
    start(worldOf(HA_CF, "auth 1")),
    /authkeys cannot be used: "auth 1" names a key that is not defined/,
  );
  await assert.rejects(
    start(worldOf(), ["192.0.2.1:694", "198.51.100.1:694"]),
    /ha\.cf uses 1 network interfaces \(eth0\), but each node has 2/,
  );
});

test("a new node refuses to join daemons that run haresources, and one that has run before warns", async () => {
  for (const manager of ["", "crm off"]) {
    const world = worldOf(`bcast eth0\nnode a b c\n${manager}`);
    const { udp, sent } = recorder();
    await assert.rejects(openIn(world, udp), { code: "arguments", message: /haresources/ });
    assert.deepEqual(sent, []);

    // Without a daemon in the file, there is nobody to disturb.
    await (await openIn(world, udp, undefined, ["B", "C"])).close();
    assert.deepEqual(world.logged, []);

    await (await openIn(world, udp)).close();
    assert.match(world.logged.join(), /^warn .*haresources/);
  }
});

test("unused settings and nodes missing from ha.cf are reported at startup", async () => {
  const world = worldOf("bcast eth0\nserial /dev/ttyS0\nnode a c\ncrm on");
  await (await openIn(world, recorder().udp)).close();
  assert.deepEqual(world.logged, [
    'warn "serial /dev/ttyS0" in ha.cf is not used: Systole knows ucast, bcast and mcast.',
    'warn ha.cf has no line "node b". Heartbeat\'s daemons ignore these nodes until all nodes have it.',
  ]);
});

test("a node with another key is named by its address, in few log lines", async () => {
  const world = worldOf();
  const network = createFakeNetwork();
  const connection = await openIn(world, network.machine(["192.0.2.1:694"]));
  for (let count = 0; count < 50; count += 1)
    network.forge(new TextEncoder().encode("###\n%%%\n10:1 12345678,"), "192.0.2.3:694", "192.0.2.1:694");
  await new Promise((resolve) => setImmediate(resolve));
  const lines = world.logged.filter((line) => line.includes("192.0.2.3"));
  assert.equal(lines.length, 2);
  assert.match(
    String(lines[1]),
    /^warn Messages from 192\.0\.2\.3 are dropped \(10 so far\): they are signed with another key than this node has\./,
  );
  await connection.close();
});
