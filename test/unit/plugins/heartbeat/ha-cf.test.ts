// Parsing of real-world ha.cf files.

import assert from "node:assert/strict";
import { test } from "node:test";
import { readHaCf } from "../../../../plugins/comms/heartbeat/ha-cf.ts";

test("ha.cf is read unchanged, including directives that do not concern this node", () => {
  const file = `
# Logging
use_logd yes
keepalive 500ms
deadtime 10	# seconds
udpport 695
bcast eth0 eth1
mcast eth0 225.0.0.1 694 1 0
ucast eth2 192.168.1.2
serial /dev/ttyS0
auto_failback on
ping 10.10.10.254
node Alpha beta
node gamma
crm respawn
`;
  assert.deepEqual(readHaCf(file), {
    port: 695,
    keepaliveMs: 500,
    deadtimeMs: 10_000,
    initdeadMs: 20_000,
    mayJoin: false,
    hasPacemaker: true,
    media: [
      { type: "bcast", device: "eth0" },
      { type: "bcast", device: "eth1" },
      { type: "mcast", device: "eth0", address: "225.0.0.1", port: 694, hops: 1 },
      { type: "ucast", device: "eth2", address: "192.168.1.2" },
    ],
    nodes: ["alpha", "beta", "gamma"],
    unsupported: ["serial /dev/ttyS0"],
  });
});

test("the defaults are those of Heartbeat", () => {
  const read = (more: string) => {
    const found = readHaCf(`bcast eth0\n${more}`);
    assert.ok(typeof found !== "string", String(found));
    return [found.port, found.keepaliveMs, found.deadtimeMs, found.initdeadMs, found.mayJoin];
  };
  assert.deepEqual(read(""), [694, 1_000, 30_000, 30_000, false]);
  assert.deepEqual(read("deadtime 5\nautojoin any"), [694, 1_000, 5_000, 12_000, true]);
  assert.deepEqual(read("keepalive 0.2\ndeadtime 1500000us\ninitdead 60"), [694, 200, 1_500, 60_000, false]);
});

test("an error is reported with its line", () => {
  const wrong = {
    "node a": "it has no line ucast, bcast or mcast, so the other nodes are unreachable",
    "\nucast eth0 node2": "line 2 is wrong: ucast eth0 node2",
    "mcast eth0 225.0.0.1 x 1 0": "line 1 is wrong: mcast eth0 225.0.0.1 x 1 0",
    "deadtime soon": "line 1 is wrong: deadtime soon",
    "udpport 70000": "line 1 is wrong: udpport 70000",
    "autojoin yes": "line 1 is wrong: autojoin yes",
    "bcast eth0\nkeepalive 2\ndeadtime 4": "deadtime must be more than twice keepalive",
  };
  for (const [file, problem] of Object.entries(wrong)) assert.equal(readHaCf(file), problem);
});
