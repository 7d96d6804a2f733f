// Tests that real Heartbeat daemons and Systole nodes accept each other as members, over each medium and with each
// digest.
//
// The daemons are n1, n2, ..., and the Systole nodes ts1 and ts2. `new HeartbeatLab` takes the number of daemons, and
// the Systole nodes. `lab.sees` waits until a daemon reports a node's status, and `lab.says` until a log has a text.

import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as wait } from "node:timers/promises";
import { requires } from "../lab/requires.ts";
import { HEARTBEAT, HeartbeatLab } from "./heartbeat-lab.ts";

const skip = requires(...HEARTBEAT);
/**
 * By default, three tests use a different medium and digest each. All nine pairs take minutes: `npm run soak --
 * heartbeat`.
 */
const MEDIA = process.env["SYSTOLE_ALL_MEDIA"] === "1" ? ["ucast", "bcast", "mcast"] : [];
const DIGESTS = ["crc", "md5", "sha1"];
const LOSSY_MS = 8_000;

test("over ucast with sha1: both sides detect failures, nodes rejoin, and a wrong key is reported", {
  skip,
}, async (t) => {
  const lab = new HeartbeatLab(t, 2, ["ts1"]);
  lab.start("ts1");
  for (const daemon of ["n1", "n2"]) {
    lab.sees(daemon, "ts1", "active");
    await lab.says("ts1", `Heartbeat node ${daemon} is active.`);
  }

  lab.run("kill", "n2");
  await lab.says("ts1", "Heartbeat node n2 is dead");
  lab.run("start", "n2");
  await lab.says("ts1", "Heartbeat node n2 has started again.");
  lab.sees("n2", "ts1", "active");

  await lab.kill("ts1");
  lab.sees("n1", "ts1", "dead");
  lab.start("ts1");
  lab.sees("n1", "ts1", "active");

  await lab.kill("ts1");
  lab.start("ts1", "auth 1\n1 sha1 another\n");
  await lab.says(
    "ts1",
    "Messages from 10.78.0.1 are dropped (1 so far): they are signed with another key than this node has. Copy authkeys",
  );
  lab.sees("n1", "ts1", "dead");
});

test("three daemons over broadcast with md5: two Systole nodes are members and form their own cluster", {
  skip,
}, async (t) => {
  const lab = new HeartbeatLab(
    t,
    3,
    ["ts1", "ts2"],
    "--media",
    "bcast",
    "--auth",
    "md5",
    "--cf",
    "mcast eth0 239.78.0.2 695 1 0",
  );
  lab.start("ts1");
  lab.start("ts2");
  for (const daemon of ["n1", "n2", "n3"]) for (const node of ["ts1", "ts2"]) lab.sees(daemon, node, "active");
  for (const node of ["ts1", "ts2"]) await lab.says(node, "Heartbeat node n3 is active.");
  await lab.says("ts1", "members are ts1, ts2");
  assert.doesNotMatch(lab.log("ts1"), /"replayed"/, "each datagram of Systole takes one medium");
});

test("over multicast with crc and 15 % loss: every sequenced message is eventually delivered, both ways", {
  skip,
}, async (t) => {
  const lab = new HeartbeatLab(t, 2, ["ts1"], "--media", "mcast", "--auth", "crc", "--keepalive", "100");
  for (const daemon of ["n1", "n2"]) lab.lose(daemon, 0.15);
  lab.start("ts1");
  for (const daemon of ["n1", "n2"]) lab.sees(daemon, "ts1", "active");
  await wait(LOSSY_MS);
  for (const daemon of ["n1", "n2"]) {
    // Each side recovers from a gap more than twice.
    await lab.says("ts1", `No message of Heartbeat node ${daemon} is missing any more.`, 2);
    await lab.says(daemon, "No pkts missing from ts1!", 2);
    assert.doesNotMatch(lab.log(daemon), /Irretrievably lost|lost a lot/);
  }
  assert.doesNotMatch(lab.log("ts1"), /are lost:|is lost:|is dead/);
});

for (const medium of MEDIA) {
  for (const digest of DIGESTS) {
    test(`over ${medium} with ${digest}, daemons and a node of Systole see each other come and go`, {
      skip,
    }, async (t) => {
      const lab = new HeartbeatLab(t, 2, ["ts1"], "--media", medium, "--auth", digest);
      lab.start("ts1");
      for (const daemon of ["n1", "n2"]) {
        lab.sees(daemon, "ts1", "active");
        await lab.says("ts1", `Heartbeat node ${daemon} is active.`);
      }
      lab.run("kill", "n2");
      await lab.says("ts1", "Heartbeat node n2 is dead");
      await lab.kill("ts1");
      lab.sees("n1", "ts1", "dead");
    });
  }
}
