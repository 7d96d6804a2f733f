// Tests how an announced list of nodes reaches a node that does not know its sender.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Outsiders } from "../../../../runtime/node/config/outsiders.ts";
import { DatagramCipher } from "../../../../runtime/node/network/encryption.ts";
import { UnknownSenders } from "../../../../runtime/node/network/unknown-senders.ts";
import { createDatagramCodec } from "../../../../runtime/protocol/codec-datagram.ts";
import type { RosterDatagram } from "../../../../runtime/protocol/peer/roster-announcement.ts";

const codec = createDatagramCodec();
const linksOf = (port: number) => [{ address: "192.0.2.1", port }];
const nodes = [1, 2, 3].map((id) => ({ id, name: `n${id}`, links: linksOf(id) }));
const details = { otherLinks: [{ node: 2, links: linksOf(12) }], generations: [{ node: 2, generation: 1 }] };
const announcement = { era: 4, version: 7, nodes, ...details };

function nodeOf(self: number, key = new Uint8Array(32)) {
  const cipher = new DatagramCipher({ key, cluster: "shop", self, incarnation: 1, featureLevel: 7, peers: [] });
  const sent: RosterDatagram[] = [];
  const reports: unknown[] = [];
  const outsiders = new Outsiders({
    self,
    incarnation: 1,
    introduces: true,
    isReachable: () => false,
    send: (_to, datagram) => sent.push(datagram),
    report: (report) => reports.push(report),
  });
  const encrypted = () => sent.map((datagram) => cipher.encrypt(1, codec.encode(datagram)));
  return { outsiders, sent, reports, encrypted, senders: new UnknownSenders(cipher) };
}

test("a silent node learns the sender's entry and its own, if it has the key", () => {
  const [receiver, sender] = [nodeOf(1), nodeOf(2)];
  sender.outsiders.announce({ announcement, to: [1] });

  for (const bytes of sender.encrypted()) {
    const read = receiver.senders.read(bytes, 0) ?? assert.fail("unread");
    receiver.outsiders.receive(read.sender, read.piece);
    assert.equal(nodeOf(1, new Uint8Array(32).fill(1)).senders.read(bytes, 0), undefined);
    assert.equal(nodeOf(3).senders.read(bytes, 0), undefined, "it is for another node");
  }

  const learnt = { ...announcement, nodes: nodes.slice(0, 2) };
  assert.deepEqual(receiver.reports, [{ type: "roster", report: "announcement", announcement: learnt }]);
});

test("an unknown sender cannot stop a node", () => {
  const sender = nodeOf(2);
  sender.sent.push({ type: "removed", incarnation: 1, of: 1 });

  assert.deepEqual(
    sender.encrypted().map((bytes) => nodeOf(1).senders.read(bytes, 0)),
    [undefined],
  );
});
