// Fuzzes the network input of a member of a Heartbeat cluster: it keeps running, and its replies and output stay
// bounded. Half of the malformed messages have a valid digest, so that they reach the later stages.
// SYSTOLE_MUTATIONS=1000000 is the long run.

import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { deflateSync } from "node:zlib";
import { BINARY, text, unwrap, wrap, writeMessage } from "../../plugins/comms/heartbeat/codec.ts";
import { readDatagram, writeDatagram } from "../../plugins/comms/heartbeat/datagram.ts";
import { sign } from "../../plugins/comms/heartbeat/digests.ts";
import { createDrops, type Drop } from "../../plugins/comms/heartbeat/drops.ts";
import { Members } from "../../plugins/comms/heartbeat/members.ts";
import { Random } from "../../runtime/sim/random.ts";
import { IS_QUICK, runs } from "../runs.ts";
import { KEYS, optionsOf } from "../unit/plugins/heartbeat/lan.ts";
import { MAX_GROWTH_BYTES, retainedBytes } from "./memory.ts";

const RUNS = Number(process.env["SYSTOLE_MUTATIONS"] ?? runs(20_000));
/** Effects that one message may cause: the reply to a request for many messages, plus what was already due. */
const MAX_EFFECTS = 600;
/** The short-lived member receives at most this many messages. */
const SHORT_LIVED_MESSAGES = 100;
/** Messages between two event loop turns, in which zlib frees its failed streams. */
const TURN = 1_000;
/** The longest field that a member may send: the list of all nodes, of which there are at most 256. */
const LONGEST_FIELD = 257 * 65;

const CORPUS: readonly Uint8Array[] = [
  ...["conversation", "packets"].flatMap((name) =>
    readFileSync(new URL(`../unit/plugins/heartbeat/${name}.txt`, import.meta.url), "utf8")
      .trimEnd()
      .split("\n")
      .map((line) => Buffer.from(line.split(" ").at(-1) ?? "", "base64")),
  ),
  Buffer.from(
    ">>>\nt=status\nsrc=n1\nseq=1\nhg=65\nts=1\n(1)srcuuid=EBESExQVFhcYGRobHB0eHw==\nst=up\nauth=1 0\n<<<\n\0",
  ),
];

/** Boundary values for numbers and lengths. */
const ODD = [
  "0",
  "-1",
  "1",
  "ffffffff",
  "99999999999999999999",
  "fffffffffffffffff",
  "",
  "%%%\n",
  "<<<\n",
  "###\n",
  ">>>\n",
  "(0)",
  "=",
  ",",
];

function damage(bytes: Uint8Array, random: Random): Buffer {
  let result = Buffer.from(bytes);
  for (let count = random.integer(1, 4); count > 0; count -= 1) {
    const at = random.integer(0, result.length);
    const end = Math.min(result.length, at + random.integer(0, 12));
    const [head, tail] = [result.subarray(0, at), result.subarray(end)];
    const middle = random.pick([
      () => Buffer.from(random.pick(ODD)),
      () => Buffer.from([random.integer(0, 255)]),
      () => result.subarray(random.integer(0, at), at),
      () => Buffer.alloc(0),
    ])();
    result = Buffer.concat([head, middle, tail]).subarray(0, 65_507);
  }
  return result;
}

/** Adds a valid digest to a malformed message, in that message's format. */
function withDigest(broken: Buffer, random: Random): Uint8Array {
  if (random.chance(0.05))
    return writeDatagram([{ name: "_compressed_payload", type: BINARY, value: deflateSync(broken) }], KEYS);
  const end = broken.lastIndexOf("%%%\n");
  if (end >= 0) return wrap(broken.subarray(0, end + 4), sign(KEYS, broken.subarray(0, end + 4)));
  const found = unwrap(broken);
  if (found?.form !== "classic") return wrap(broken, sign(KEYS, broken));
  const lines = Buffer.concat([...found.covered]);
  return Buffer.concat([Buffer.from(">>>\n"), lines, Buffer.from(`auth=${sign(KEYS, lines)}\n<<<\n`)]);
}

/** A well-formed message with invalid values. */
function nonsense(random: Random): Uint8Array {
  const types = [
    "status",
    "reqnodes",
    "repnodes",
    "query-cstatus",
    "NS_ackmsg",
    "NS_rexmit",
    "NS_nak_rexmit",
    "NS_systole",
  ];
  const names = ["firstseq", "lastseq", "ackseq", "dt", "st", "nodelist", "dest", "cn"];
  const values = [...ODD, "n1", "ts1", "init", "active", "n1 n2 ", "7d0"];
  const number = () => (random.chance(0.8) ? random.integer(1, 900).toString(16) : random.pick(ODD));
  const fields = {
    t: random.pick(types),
    src: random.pick(["n1", "n2", "ts1", `x${random.integer(0, 999)}`]),
    seq: number(),
    hg: number(),
    ts: "1",
  };
  const more = names
    .filter(() => random.chance(0.4))
    .map((name) => text(name, random.chance(0.5) ? number() : random.pick(values)));
  const message = writeMessage([...Object.entries(fields).map(([name, value]) => text(name, value)), ...more]);
  return wrap(message, sign(KEYS, message));
}

test(`${RUNS} broken messages stop nobody, each is counted, and none is kept`, async () => {
  const random = new Random("heartbeat");
  const begin = () => new Members({ ...optionsOf("ts1", ["n1", "n2"]), mayJoin: true });
  // Two members get every message. The first lasts for the whole test. The second is replaced regularly, so that it
  // does not yet know the highest forged generation.
  const all = [begin(), begin()];
  const countDrop = createDrops();
  const outcomes = new Map<Drop | "read", number>();
  let [nowMs, lines, settledBytes, grownBytes] = [0, 0, 0, 0];
  for (let run = 0; run < RUNS; run += 1) {
    if (run % TURN === 0) await new Promise((resolve) => setImmediate(resolve));
    if (run === Math.floor(RUNS / 10)) settledBytes = retainedBytes();
    // Measure inside the loop, while the members are still in use.
    if (run === RUNS - 1) grownBytes = retainedBytes() - settledBytes;
    const broken = damage(random.pick(CORPUS), random);
    const bytes = random.chance(0.5) ? broken : random.chance(0.5) ? withDigest(broken, random) : nonsense(random);
    const message = readDatagram(bytes, KEYS);
    const outcome = typeof message === "string" ? message : "read";
    outcomes.set(outcome, (outcomes.get(outcome) ?? 0) + 1);
    nowMs += random.integer(0, 20);
    if (typeof message === "string")
      lines += countDrop(message, `192.0.2.${random.integer(0, 255)}`) === undefined ? 0 : 1;
    if (run % SHORT_LIVED_MESSAGES === 0) all[1] = begin();
    for (const members of all) {
      const input = typeof message === "string" ? ({ type: "tick" } as const) : ({ type: "message", message } as const);
      const effects = members.step(input, nowMs);
      const sentFields = effects.flatMap((effect) => (effect.type === "send" ? effect.fields : []));
      assert.ok(effects.length <= MAX_EFFECTS, `${effects.length} effects`);
      assert.equal(
        sentFields.find(({ value }) => value.length > LONGEST_FIELD),
        undefined,
      );
      assert.ok(members.deadlineMs() > nowMs, "it would never sleep");
    }
  }
  assert.ok(grownBytes < MAX_GROWTH_BYTES, `${grownBytes} bytes more`);
  assert.ok(lines < 600, `${lines} lines in the log`);
  const rare = IS_QUICK ? [] : (["unknown-key"] as const);
  for (const kind of ["read", "foreign", "wrong-key", "malformed", "incomplete", ...rare] as const)
    assert.ok((outcomes.get(kind) ?? 0) > 0, `${kind} never came: ${JSON.stringify([...outcomes])}`);
  process.stdout.write(`${RUNS} messages, ${grownBytes} bytes more: ${JSON.stringify(Object.fromEntries(outcomes))}\n`);
});
