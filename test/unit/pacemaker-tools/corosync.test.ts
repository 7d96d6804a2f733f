// Tests the output of the stand-ins for Corosync's tools where a running test cluster does not lead: an arbiter, and a
// lost link.

import assert from "node:assert/strict";
import { test } from "node:test";
import { formatLinks, formatPeers } from "../../../runtime/pacemaker-tools/corosync/links.ts";
import { formatQuorum } from "../../../runtime/pacemaker-tools/corosync/quorum.ts";
import { reportOf } from "./reports.ts";

const FORMAT = { isParsable: true, isHexadecimal: false, names: "name", order: "address" } as const;

function withArbiter(members: readonly number[], primary: boolean, reachable: boolean): string {
  return formatQuorum(reportOf(members, primary, { arbiter: { votes: true, reachable, text: "" } }), FORMAT);
}

test("an arbiter appears as a quorum device", () => {
  assert.equal(
    withArbiter([1], true, true).replace(/^Date.*\n/m, ""),
    `Quorum information
------------------
Quorum provider:  systole
Nodes:            1
Node ID:          1
Ring ID:          1.1a
Quorate:          Yes

Votequorum information
----------------------
Expected votes:   3
Highest expected: 3
Total votes:      2
Quorum:           2${"  "}
Flags:            Quorate Qdevice${" "}

Membership information
----------------------
    Nodeid      Votes    Qdevice Name
         1          1    A,V,NMW n1 (local)
         0          1            Qdevice
`,
  );
});

test("an arbiter that is unreachable, or has refused its vote, adds none", () => {
  assert.match(withArbiter([1, 2], true, false), /Total votes: +2\n.* NA,NV,NMW n2\n +0 +0 +Qdevice \(votes 1\)\n$/s);
  assert.match(withArbiter([1], false, true), /Total votes: +1\nQuorum: +2 Activity blocked\n.* A,NV,NMW n1/s);
});

test("a silent link is disconnected, and so is every link of an absent node", () => {
  // In the brief form, each link has a character for each node: "n" is this node, 3 connected and 1 disconnected.
  const states = (members: readonly number[]) => formatLinks(reportOf(members, true), [0, 1], true).match(/n\d/g);
  assert.deepEqual(states([1, 2]), ["n3", "n1"]);
  assert.deepEqual(states([1]), ["n1", "n1"]);
  assert.match(
    formatPeers(reportOf([1, 2], true)),
    /0 udp \(192.0.2.1->192.0.2.2\) enabled connected\n +LINK: 1 udp \(2001:db8::1->2001:db8::2\) enabled\n/,
  );
});
