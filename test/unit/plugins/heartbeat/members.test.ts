// The member state machine among Heartbeat's daemons, in virtual time, from its first status to its last.

import assert from "node:assert/strict";
import { test } from "node:test";
import { type Field, text, textOf } from "../../../../plugins/comms/heartbeat/codec.ts";
import { readDatagram, writeDatagram } from "../../../../plugins/comms/heartbeat/datagram.ts";
import { complete, hexIn, type Message, type Origin } from "../../../../plugins/comms/heartbeat/message.ts";
import { KEYS, Lan, optionsOf } from "./lan.ts";

const NODES = ["n1", "n2", "n3"];

/** A message as another node would send it. */
function messageOf(origin: Origin, words: Readonly<Record<string, string>>, seq?: number): Message {
  const fields: Field[] = Object.entries(words).map(([name, value]) => text(name, value));
  const message = readDatagram(writeDatagram(complete(origin, fields, 0, seq), KEYS), KEYS);
  assert.ok(typeof message !== "string");
  return message;
}

function startAll(lan: Lan, names: readonly string[] = NODES): void {
  for (const name of names) lan.start(optionsOf(name, NODES));
}

/** `dt` is the sender's deadtime in hexadecimal: 2,000 ms. */
const STATUS = { t: "status", st: "active", dt: "7d0", protocol: "1" };

test("a member begins with init and up, receives the node list, and becomes active", () => {
  const lan = new Lan();
  startAll(lan);
  lan.run(1_000);
  const first = lan.sent.filter(({ from, type }) => from === "n1" && type === "status").slice(0, 2);
  assert.deepEqual(
    first.map(({ seq, fields }) => [seq, textOf(fields, "st")]),
    [
      [1, "init"],
      [2, "up"],
    ],
  );
  assert.deepEqual(
    NODES.map((name) => lan.said(name)),
    ["active", "active", "active"],
  );
  const lists = lan.sent.filter(({ type }) => type === "repnodes").map(({ fields }) => textOf(fields, "nodelist"));
  assert.deepEqual(new Set(lists), new Set(["n1 n2 n3 "]));
});

test("a lone node is active after initdead, when it knows that no other is there", () => {
  const lan = new Lan();
  startAll(lan, ["n1"]);
  lan.run(3_900);
  assert.equal(lan.said("n1"), "up");
  lan.run(200);
  assert.equal(lan.said("n1"), "active");
  assert.deepEqual(lan.logs.get("n1"), [
    "warn Heartbeat node n2 has sent nothing since this node started. If it runs, compare ha.cf and authkeys there and here.",
    "warn Heartbeat node n3 has sent nothing since this node started. If it runs, compare ha.cf and authkeys there and here.",
  ]);
});

test("where nodes may join that are not in ha.cf, a cluster that starts as a whole is active after initdead", () => {
  const lan = new Lan();
  for (const name of NODES) lan.start({ ...optionsOf(name, []), mayJoin: true });
  lan.run(3_900);
  assert.equal(lan.said("n1"), "up");
  lan.run(2_000);
  assert.deepEqual(
    NODES.map((name) => lan.said(name)),
    ["active", "active", "active"],
  );
});

test("in a large cluster that starts as a whole, each node requests the node list once a second", () => {
  const lan = new Lan();
  const names = Array.from({ length: 16 }, (_, index) => `m${index}`);
  for (const name of names) lan.start(optionsOf(name, names));
  lan.run(3_000);
  assert.deepEqual(new Set(names.map((name) => lan.said(name))), new Set(["active"]));
  const questions = lan.sent.filter(({ type }) => type === "reqnodes").length;
  assert.ok(questions <= 3 * names.length, `${questions} questions`);
});

test("a dead node is detected within its deadtime and a keepalive, and returns as a new incarnation", () => {
  const lan = new Lan();
  startAll(lan);
  lan.run(1_000);
  lan.stop("n2");
  lan.run(1_700);
  const isDead = "warn Heartbeat node n2 is dead: it has stopped, or the network is partitioned.";
  assert.equal(lan.logs.get("n1")?.includes(isDead), false);
  lan.run(500);
  assert.equal(lan.logs.get("n1")?.at(-1), isDead);
  lan.start(optionsOf("n2", NODES, 101));
  lan.run(500);
  assert.deepEqual(lan.logs.get("n1")?.slice(-3), [
    "info Heartbeat node n2 has started again.",
    "debug Heartbeat node n2 is up.",
    "info Heartbeat node n2 is active.",
  ]);
});

test("a node that restarts before its deadtime never counts as dead", () => {
  const lan = new Lan();
  startAll(lan);
  lan.run(10_000);
  lan.stop("n2");
  lan.start(optionsOf("n2", NODES, 101));
  lan.run(5_000);
  assert.deepEqual(lan.logs.get("n1")?.slice(-3), [
    "info Heartbeat node n2 has started again.",
    "debug Heartbeat node n2 is up.",
    "info Heartbeat node n2 is active.",
  ]);
});

test("a late status changes nothing", () => {
  const { lan, hear: receive } = withScriptedPeers();
  receive(STATUS, 3);
  receive({ ...STATUS, st: "up" }, 2);
  assert.deepEqual(lan.logs.get("n1"), [
    "info Heartbeat node n2 is active.",
    "debug No message of Heartbeat node n2 is missing any more.",
  ]);
});

test("a node whose generation went back is refused, and the log says what to do", () => {
  const lan = new Lan();
  startAll(lan);
  lan.run(1_000);
  lan.stop("n2");
  lan.start(optionsOf("n2", NODES, 99));
  lan.run(3_000);
  const lines = lan.logs.get("n1") ?? [];
  assert.match(lines.join("\n"), /write 101 into \/var\/lib\/heartbeat\/hb_generation/);
  assert.match(lines.join("\n"), /warn Heartbeat node n2 is dead/);
  assert.ok(lines.length < 10, "thousands of messages are few lines");
});

test("with a fifth of all datagrams lost, every numbered message arrives", () => {
  const lan = new Lan();
  startAll(lan);
  lan.run(1_000);
  lan.loss = 0.2;
  lan.run(120_000);
  lan.loss = 0;
  lan.run(5_000);
  assert.equal(
    [...lan.logs.values()].flat().find((line) => /lost|dead/.test(line)),
    undefined,
  );
  for (const name of NODES) {
    const last = Math.max(...lan.sent.filter(({ from }) => from === name).map(({ seq = 0 }) => seq));
    assert.ok(last > 600, `${last} messages`);
    for (const other of NODES.filter((one) => one !== name)) {
      const acks = lan.sent.filter(({ type, from, to }) => type === "NS_ackmsg" && from === other && to === name);
      const whole = hexIn(acks.at(-1)?.fields ?? new Map(), "ackseq") ?? 0;
      assert.ok(whole > last - 10 && whole <= last, `${other} has all messages of ${name}: ${whole} of ${last}`);
    }
  }
});

/** Starts n1 alone. `hear` gives it a message from n2, and returns what n1 sends in response, as "TYPE VALUE". */
function withScriptedPeers(): {
  readonly lan: Lan;
  readonly n2: Origin;
  hear(words: Readonly<Record<string, string>>, seq?: number): readonly string[];
} {
  const lan = new Lan();
  startAll(lan, ["n1"]);
  const { origin } = optionsOf("n2", NODES);
  lan.run(100);
  lan.give("n1", messageOf(origin, STATUS, 1));
  return {
    lan,
    n2: origin,
    hear(words, seq) {
      const before = lan.sent.length;
      lan.give("n1", messageOf(origin, words, seq));
      return lan.sent.slice(before).map(({ type, seq: number, fields }) => {
        const value = textOf(fields, "ackseq") ?? textOf(fields, "firstseq") ?? textOf(fields, "cs") ?? number;
        return `${type} ${value}`;
      });
    },
  };
}

test("a missing message is requested in decimal, and no later one is acknowledged", () => {
  const { lan, hear: receive } = withScriptedPeers();
  for (let seq = 2; seq <= 19; seq += 1) receive(STATUS, seq);
  const before = lan.sent.length;
  for (let seq = 21; seq <= 45; seq += 1) receive(STATUS, seq);
  lan.run(600);
  const later = lan.sent.slice(before);
  assert.equal(
    later.find(({ type }) => type === "NS_ackmsg"),
    undefined,
  );
  const requests = later.filter(({ type }) => type === "NS_rexmit");
  assert.deepEqual([...new Set(requests.map(({ fields, to }) => `${to} ${textOf(fields, "firstseq")}`))], ["n2 20"]);
  assert.ok(requests.length >= 2, "it is asked for again");
  assert.match(String(receive(STATUS, 20)), /^NS_ackmsg (2[4-9a-d])$/);
});

test("a message that its sender no longer has is given up, and so is one that never arrives", () => {
  const { lan, hear: receive } = withScriptedPeers();
  receive(STATUS, 31);
  for (let seq = 2; seq <= 29; seq += 1) receive({ t: "NS_nak_rexmit", dest: "n3", firstseq: seq.toString(16) });
  assert.equal(lan.logs.get("n1")?.at(-1), "info Message 29 of Heartbeat node n2 is lost: n2 has deleted it.");
  for (let seq = 32; seq <= 100; seq += 1) {
    lan.run(200);
    receive(STATUS, seq);
  }
  const gone = "info Messages of Heartbeat node n2 are lost (1): they were not retransmitted on request.";
  assert.equal(lan.logs.get("n1")?.filter((line) => line === gone).length, 1);
  const last = lan.sent.findLast(({ type }) => type === "NS_ackmsg");
  assert.ok((hexIn(last?.fields ?? new Map(), "ackseq") ?? 0) > 90, "the sender does not wait for ever");
});

test("old messages are retransmitted unchanged, unless they are acknowledged or discarded", () => {
  const { lan, hear: receive } = withScriptedPeers();
  const ask = (first: number, last = first) =>
    receive({ t: "NS_rexmit", dest: "n1", firstseq: `${first}`, lastseq: `${last}` });
  assert.deepEqual(ask(1, 3), ["status 1", "status 2", "reqnodes 3"]);
  assert.deepEqual(ask(1), [], "several nodes ask at the same time");
  lan.run(300);
  receive({ t: "NS_ackmsg", dest: "n1", ackseq: "2" });
  assert.deepEqual(ask(1, 3), ["reqnodes 3"]);
  assert.deepEqual(ask(5_000), []);
  receive({ t: "NS_ackmsg", dest: "n1", ackseq: "ffff" });
  lan.run(110_000);
  receive({ ...STATUS, dt: "36ee80" }, 2);
  assert.deepEqual(ask(10), ["NS_nak_rexmit a"]);
});

test("a query for a Heartbeat client on this node gets the status offline", () => {
  const { hear: receive } = withScriptedPeers();
  assert.deepEqual(receive({ t: "query-cstatus", dest: "n1", cn: "ping", from_id: "ping" }, 2), [
    "respond-cstatus offline",
  ]);
  assert.deepEqual(receive({ t: "query-cstatus", dest: "n3", cn: "ping", from_id: "ping" }, 3), []);
});

test("a partitioned node returns as the same incarnation; an old status revives no node", () => {
  const { lan, hear: receive } = withScriptedPeers();
  receive(STATUS, 2);
  lan.run(3_000);
  receive(STATUS, 2);
  const lines = () => lan.logs.get("n1") ?? [];
  assert.match(String(lines().at(-1)), /^warn Heartbeat node n2 is dead/);
  receive(STATUS, 12);
  assert.match(String(lines().at(-2)), /^warn Heartbeat node n2 is reachable again\. It had not stopped/);
  assert.equal(lines().at(-1), "info Heartbeat node n2 is active.");
});

test("a node that is not in ha.cf is refused, or joins where autojoin allows it", () => {
  const stranger = optionsOf("n9", []).origin;
  const lan = new Lan();
  startAll(lan, ["n1"]);
  lan.run(100);
  for (let seq = 1; seq <= 9; seq += 1) lan.give("n1", messageOf(stranger, STATUS, seq));
  assert.deepEqual(lan.logs.get("n1"), [
    'warn Node n9 is not in ha.cf, so its messages are dropped (1 so far). Add "node n9" to ha.cf on all nodes, or stop Heartbeat on n9.',
  ]);
  lan.start({ ...optionsOf("n2", NODES), mayJoin: true });
  lan.run(10);
  lan.give("n2", messageOf(stranger, STATUS, 10));
  assert.deepEqual(lan.logs.get("n2"), ["info Heartbeat node n9 has joined.", "info Heartbeat node n9 is active."]);
  lan.give("n2", messageOf(stranger, { t: "repnodes", dest: "n2", nodelist: "n1 n2 n3 n8 n9 ", delnodelist: " " }, 11));
  lan.give("n2", messageOf(stranger, { t: "reqnodes", dest: "n2" }, 12));
  assert.equal(textOf(lan.sent.at(-1)?.fields ?? new Map(), "nodelist"), "n1 n2 n3 n8 n9 ");
});

test("another program with this node's name is reported; the node's own broadcasts are not", () => {
  const lan = new Lan();
  startAll(lan, ["n1"]);
  lan.run(1_000);
  assert.deepEqual(lan.logs.get("n1"), []);
  const double = optionsOf("n1", NODES, 500).origin;
  for (let seq = 1; seq <= 10; seq += 1) lan.give("n1", messageOf(double, STATUS, seq));
  assert.equal(lan.logs.get("n1")?.length, 1);
  assert.match(String(lan.logs.get("n1")), /Another program sends as node n1/);
});
