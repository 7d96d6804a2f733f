// Heartbeat's wire format: packets from real daemons, and both forms with each digest.

import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { deflateSync } from "node:zlib";
import { createBudget } from "../../../../plugins/comms/heartbeat/budget.ts";
import { BINARY, type Field, text, textOf, writeMessage } from "../../../../plugins/comms/heartbeat/codec.ts";
import { readDatagram, writeDatagram } from "../../../../plugins/comms/heartbeat/datagram.ts";
import { type Keys, readKeys, sign } from "../../../../plugins/comms/heartbeat/digests.ts";
import type { Message } from "../../../../plugins/comms/heartbeat/message.ts";

function keysOf(line: string): Keys {
  const keys = readKeys(`auth 1\n1 ${line}\n`);
  assert.ok(typeof keys !== "string");
  return keys;
}

const METHODS = { crc: keysOf("crc"), md5: keysOf("md5 labkey"), sha1: keysOf("sha1 labkey") };

/** A status as a daemon writes it, in order. */
const STATUS: readonly Field[] = [
  ...Object.entries({ t: "status", st: "active", dt: "7d0", protocol: "1", src: "ts1" }).map(([name, value]) =>
    text(name, value),
  ),
  { name: "srcuuid", type: BINARY, value: Uint8Array.from({ length: 16 }, (_, index) => 0x10 + index) },
  ...Object.entries({ seq: "1f", hg: "6b035400", ts: "6b035401", ld: "0.00 0.00 0.00 1/1 1", ttl: "4" }).map(
    ([name, value]) => text(name, value),
  ),
];

const DIGESTS = {
  crc: "f67704d9",
  md5: "ff13db1901365ec691398a2e550caa6c",
  sha1: "ecf4384f0fd74f432de1ff35749eb62387387f66",
};

const CLASSIC_DIGESTS = {
  crc: "c1bc3b26",
  md5: "286616c4ae921bf221ce617a06584165",
  sha1: "1561157f249ab3accb1875c8f11900bf35183aa5",
};

/** STATUS in the older wire format, with the additional lines `more` and the digest `auth`, if that is not empty. */
function classic(auth: string, more = ""): Buffer {
  const lines = STATUS.map(({ name, type, value }) =>
    type === BINARY ? `(1)${name}=${Buffer.from(value).toString("base64")}` : `${name}=${Buffer.from(value)}`,
  );
  return Buffer.from(`>>>\n${lines.join("\n")}\n${more}${auth === "" ? "" : `auth=${auth}\n`}<<<\n\0`);
}

function read(bytes: Uint8Array, keys: Keys): Message {
  const message = readDatagram(bytes, keys);
  assert.ok(typeof message !== "string", String(message));
  return message;
}

test("a message is written as daemons write it, with each digest, and read back", () => {
  for (const method of ["crc", "md5", "sha1"] as const) {
    const bytes = writeDatagram(STATUS, METHODS[method]);
    const trailer = `1 ${DIGESTS[method]}`;
    assert.ok(Buffer.from(bytes).toString("latin1").endsWith(`%%%\n${trailer.length}:${trailer},`));
    const { type, from, seq, generation, to, fields } = read(bytes, METHODS[method]);
    assert.deepEqual(
      { type, from, seq, generation, to },
      { type: "status", from: "ts1", seq: 31, generation: 0x6b035400, to: undefined },
    );
    assert.deepEqual([...(fields.get("srcuuid") ?? [])].slice(0, 2), [0x10, 0x11]);
  }
});

test("the older form is read too, with the digest at any position and newlines inside values", () => {
  for (const method of ["crc", "md5", "sha1"] as const) {
    const { from, seq, fields } = read(classic(`1 ${CLASSIC_DIGESTS[method]}`), METHODS[method]);
    assert.deepEqual([from, seq, fields.get("srcuuid")?.length], ["ts1", 31, 16]);
  }
  const covered = classic("", "body=a\x13b\n").subarray(4, -5);
  const auth = `auth=${sign(METHODS.md5, covered)}\n`;
  const first = Buffer.concat([Buffer.from(`>>>\n${auth}`), covered, Buffer.from("<<<\n")]);
  assert.equal(textOf(read(first, METHODS.md5).fields, "body"), "a\nb");
});

test("a checksum has no leading zeros", () => {
  const texts = Array.from({ length: 64 }, (_, index) => sign(METHODS.crc, Buffer.from(`${index}`)));
  assert.ok(
    texts.some((one) => one.length < 10),
    "one has less digits",
  );
  assert.equal(
    texts.find((one) => one.startsWith("1 0")),
    undefined,
  );
  assert.equal(sign(METHODS.crc, Buffer.from("123456789")), "1 765e7680");
});

test("packets of real daemons are read: acknowledgements, requests, clients, nested and compressed fields", () => {
  const lines = readFileSync(new URL("packets.txt", import.meta.url), "utf8")
    .trimEnd()
    .split("\n");
  const types = lines.map((line) => {
    const [method = "", packet = ""] = line.split(" ");
    const keys = new Map(Object.entries(METHODS)).get(method);
    assert.ok(keys, method);
    const { type, from, seq } = read(Buffer.from(packet, "base64"), keys);
    return `${from} ${type} ${seq}`;
  });
  assert.deepEqual(types, [
    "n2 status 30",
    "n2 NS_ackmsg undefined",
    "n2 hbapi-clstat 29",
    "n2 NS_rexmit undefined",
    "n1 repnodes 87",
    "n1 labmsg 50",
    "n1 labmsg 60",
    "n1 labmsg 76",
    "n2 repnodes 98",
  ]);
});

test("a compressed message is decompressed; one that is too large, compressed twice, or compressed with bz2 is refused", () => {
  const pack = (inner: Uint8Array, algorithm = "zlib"): Uint8Array => {
    const payload: Field = { name: "_compressed_payload", type: BINARY, value: inner };
    return writeDatagram([payload, text("_compression_algorithm", algorithm)], METHODS.sha1);
  };
  const plain = Buffer.from(writeDatagram(STATUS, METHODS.sha1));
  assert.equal(read(pack(deflateSync(classic(""))), METHODS.sha1).from, "ts1");
  assert.equal(read(pack(deflateSync(plain.subarray(0, plain.lastIndexOf("%%%") + 4))), METHODS.sha1).seq, 31);
  assert.equal(readDatagram(pack(plain, "bz2"), METHODS.sha1), "bz2");
  assert.equal(readDatagram(pack(plain), METHODS.sha1), "malformed");
  const large = writeMessage([...STATUS, text("body", "x".repeat(2 * 1024 * 1024))]);
  assert.equal(readDatagram(pack(deflateSync(large)), METHODS.sha1), "malformed");
  const many = writeMessage([...STATUS, ...Array.from({ length: 5_000 }, (_, index) => text(`f${index}`, ""))]);
  assert.equal(readDatagram(pack(deflateSync(many)), METHODS.sha1), "malformed");
  assert.equal(readDatagram(pack(deflateSync(pack(deflateSync(plain)))), METHODS.sha1), "malformed");
});

test("decompression bombs cannot keep the node busy", () => {
  let nowMs = 0;
  const budget = createBudget(1_000_000, () => nowMs);
  const inner = writeMessage([...STATUS, text("body", "x".repeat(1_500_000))]);
  const payload: Field = { name: "_compressed_payload", type: BINARY, value: deflateSync(inner) };
  const bytes = writeDatagram([payload, text("_compression_algorithm", "zlib")], METHODS.sha1);
  const isRead = (): boolean => typeof readDatagram(bytes, METHODS.sha1, budget) !== "string";
  assert.ok(isRead());
  assert.equal(readDatagram(bytes, METHODS.sha1, budget), "too-much");
  assert.ok(typeof readDatagram(writeDatagram(STATUS, METHODS.sha1), METHODS.sha1, budget) !== "string");
  nowMs = 400;
  assert.ok(!isRead());
  nowMs = 600;
  assert.ok(isRead());
});

test("nothing is read without the right key; any key of authkeys will do", () => {
  const bytes = writeDatagram(STATUS, METHODS.sha1);
  assert.equal(readDatagram(bytes, keysOf("sha1 another")), "wrong-key");
  assert.equal(readDatagram(bytes, METHODS.md5), "wrong-key");
  const rolled = readKeys("# new\nauth 2\n2 sha1 another\n1 sha1 labkey\n");
  assert.ok(typeof rolled !== "string");
  assert.equal(read(bytes, rolled).from, "ts1");
  assert.equal(readDatagram(writeDatagram(STATUS, rolled), METHODS.sha1), "unknown-key");
  assert.equal(readDatagram(Buffer.from("hello"), METHODS.sha1), "foreign");
  assert.equal(readDatagram(writeDatagram([text("t", "status")], METHODS.sha1), METHODS.sha1), "incomplete");
});

test("errors in authkeys are reported without the key", () => {
  const wrong = {
    "1 sha1 secret": 'there is no line "auth 1" that says which key to send with',
    "auth 2\n1 sha1 secret": '"auth 2" names a key that is not defined',
    "auth 1\n1 sha2 secret": "line 2 names no method: write crc, md5 or sha1",
    "auth 1\n1 sha1": "line 2 has no key after sha1",
    "auth x": "line 1 has no number from 0 to 15",
  };
  for (const [file, problem] of Object.entries(wrong)) assert.equal(readKeys(file), problem);
});
