// Replays twelve seconds of traffic from two real daemons to node ts1, unchanged and with faults. `conversation.txt`
// has milliseconds, address and datagram. During the recording 15 % of all messages were lost, and n2 lost power and
// restarted.

import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { readDatagram } from "../../../../plugins/comms/heartbeat/datagram.ts";
import { createDrops } from "../../../../plugins/comms/heartbeat/drops.ts";
import { Members } from "../../../../plugins/comms/heartbeat/members.ts";
import { Random } from "../../../../runtime/sim/random.ts";
import { KEYS, optionsOf } from "./lan.ts";

interface RecordedDatagram {
  readonly atMs: number;
  readonly address: string;
  readonly bytes: Uint8Array;
}

const CONVERSATION: readonly RecordedDatagram[] = readFileSync(new URL("conversation.txt", import.meta.url), "utf8")
  .trimEnd()
  .split("\n")
  .map((line) => {
    const [atMs, address = "", bytes = ""] = line.split(" ");
    return { atMs: Number(atMs), address, bytes: Buffer.from(bytes, "base64") };
  });

/** Replays the datagrams to ts1. The returned log omits the lines about single messages. */
function replay(
  conversation: readonly RecordedDatagram[],
  nodes = ["n1", "n2"],
): { readonly log: string[]; readonly sent: number } {
  const members = new Members(optionsOf("ts1", nodes));
  const countDrop = createDrops();
  const log: string[] = [];
  let sent = 0;
  const take = (effects: ReturnType<Members["step"]>): void => {
    sent += effects.filter(({ type }) => type === "send").length;
    for (const effect of effects) if (effect.type === "log" && effect.level !== "debug") log.push(effect.text);
  };
  let nowMs = 0;
  for (const { atMs, address, bytes } of conversation) {
    for (; nowMs <= atMs; nowMs += 10) if (members.deadlineMs() <= nowMs) take(members.step({ type: "tick" }, nowMs));
    const message = readDatagram(bytes, KEYS);
    if (typeof message !== "string") take(members.step({ type: "message", message }, nowMs));
    else log.push(...[countDrop(message, address)].filter((line) => line !== undefined));
  }
  return { log, sent };
}

const EXPECTED_LOG = [
  "Heartbeat node n1 is active.",
  "Heartbeat node n2 is active.",
  "Heartbeat node n2 is dead: it has stopped, or the network is partitioned.",
  "Heartbeat node n2 has started again.",
  "Heartbeat node n2 is active.",
];

test("the death and restart of a real daemon are detected, and no message is lost", () => {
  assert.deepEqual(replay(CONVERSATION).log.sort(), [...EXPECTED_LOG].sort());
});

test("duplicates have no effect", () => {
  const twice = CONVERSATION.flatMap((one) => [one, one]);
  assert.deepEqual(replay(twice), replay(CONVERSATION));
});

test("with reordered datagrams, all nodes are present in the end", () => {
  const random = new Random("order");
  const late = CONVERSATION.map((one) => ({ ...one, atMs: one.atMs + random.integer(0, 300) }));
  const { log } = replay(late.sort((a, b) => a.atMs - b.atMs));
  assert.deepEqual(
    log.filter((line) => / is (dead|active)| lost/.test(line)).sort(),
    EXPECTED_LOG.filter((line) => line.includes(" is ")).sort(),
  );
});

test("no truncated or modified message is accepted", () => {
  const random = new Random("damage");
  const cut = CONVERSATION.map((one) => ({
    ...one,
    bytes: one.bytes.subarray(0, random.integer(0, one.bytes.length - 1)),
  }));
  const changed = CONVERSATION.map((one) => {
    const bytes = Uint8Array.from(one.bytes);
    const at = random.integer(0, bytes.length - 1);
    bytes[at] = (bytes[at] ?? 0) ^ (1 << random.integer(0, 7));
    return { ...one, bytes };
  });
  for (const damaged of [cut, changed]) {
    const { log } = replay(damaged);
    assert.ok(
      log.every((line) => /dropped|has sent nothing/.test(line)),
      log.join("\n"),
    );
    assert.ok(log.length < 20, "hundreds of messages are few lines");
  }
});

test("messages from nodes that are not in ha.cf are dropped and logged", () => {
  const { log, sent } = replay(CONVERSATION, []);
  assert.ok(log.length <= 3 && log.every((line) => line.includes("is not in ha.cf")), log.join("\n"));
  const silence = CONVERSATION.slice(-1).map((one) => ({ ...one, bytes: new Uint8Array() }));
  assert.equal(sent, replay(silence, []).sent, "nobody gets an answer");
});
