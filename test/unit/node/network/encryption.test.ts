// Datagram encryption: only datagrams that a configured peer of this cluster encrypted for this node are accepted, and
// each only once.
// `decrypt` returns the datagram, or a string with the cause of its rejection.

import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { test } from "node:test";
import fc from "fast-check";
import {
  type CipherOptions,
  DatagramCipher,
  type Decrypted,
  ENCRYPTION_OVERHEAD_BYTES,
} from "../../../../runtime/node/network/encryption.ts";

const KEY = randomBytes(32);
const options = (self: number, rest: Partial<CipherOptions> = {}): CipherOptions => ({
  key: KEY,
  cluster: "demo",
  self,
  incarnation: 100 + self,
  featureLevel: 7,
  peers: [1, 2, 3].filter((id) => id !== self),
  ...rest,
});
const text = (opened: Decrypted | string): string =>
  typeof opened === "string" ? opened : Buffer.from(opened.bytes).toString();
const bytes = (content: string): Uint8Array => new TextEncoder().encode(content);

test("a datagram is decrypted with its sender, incarnation and feature level", () => {
  const one = new DatagramCipher(options(1));
  const two = new DatagramCipher(options(2));
  const encrypted = one.encrypt(2, bytes("hello"));
  assert.equal(encrypted.length, 5 + ENCRYPTION_OVERHEAD_BYTES);
  const opened = two.decrypt(encrypted);
  assert.ok(typeof opened !== "string");
  assert.deepEqual({ ...opened, bytes: text(opened) }, { from: 1, incarnation: 101, featureLevel: 7, bytes: "hello" });
  assert.equal(text(two.decrypt(one.encrypt(2, new Uint8Array()))), "");
  assert.ok(!Buffer.from(encrypted).includes("hello"));
});

test("a datagram is accepted once, in any order of arrival", () => {
  const one = new DatagramCipher(options(1));
  const two = new DatagramCipher(options(2));
  const encrypted = Array.from({ length: 50 }, (_, i) => one.encrypt(2, bytes(`${i}`)));
  const order = [49, 0, 48, 1, 20, 30, 25];
  for (const i of order) assert.equal(text(two.decrypt(encrypted[i] ?? bytes(""))), `${i}`);
  for (const i of order) assert.equal(two.decrypt(encrypted[i] ?? bytes("")), "replayed");
});

test("the replay window agrees with an unbounded history", () => {
  fc.assert(
    fc.property(fc.array(fc.integer({ min: 0, max: 19_999 }), { maxLength: 200 }), (order) => {
      const two = new DatagramCipher(options(2));
      const seen = new Set<number>();
      let newest = -1;
      for (const i of order) {
        const expected = seen.has(i) || i <= newest - 8192 ? "replayed" : "taken";
        assert.equal(typeof two.decrypt(STREAM[i] ?? bytes("")) === "string" ? "replayed" : "taken", expected);
        seen.add(i);
        newest = Math.max(newest, i);
      }
    }),
    { numRuns: 30, seed: 6 },
  );
});
const streamer = new DatagramCipher(options(1));
const STREAM = Array.from({ length: 20_000 }, () => streamer.encrypt(2, bytes("x")));

test("a datagram with any modified byte is rejected", () => {
  const one = new DatagramCipher(options(1));
  const encrypted = one.encrypt(2, bytes("hello"));
  for (let at = 0; at < encrypted.length; at += 1) {
    const changed = Uint8Array.from(encrypted);
    changed[at] = (changed[at] ?? 0) ^ 1;
    assert.equal(typeof new DatagramCipher(options(2)).decrypt(changed), "string", `byte ${at}`);
  }
  for (let length = 0; length < encrypted.length; length += 1) {
    assert.equal(
      typeof new DatagramCipher(options(2)).decrypt(encrypted.subarray(0, length)),
      "string",
      `${length} bytes`,
    );
  }
});

test("each cause has its own name", () => {
  const two = () => new DatagramCipher(options(2));
  const one = new DatagramCipher(options(1));
  assert.equal(
    two().decrypt(new DatagramCipher(options(1, { key: randomBytes(32) })).encrypt(2, bytes("x"))),
    "wrong-key",
  );
  assert.equal(
    two().decrypt(new DatagramCipher(options(1, { cluster: "other" })).encrypt(2, bytes("x"))),
    "foreign-cluster",
  );
  assert.equal(two().decrypt(new DatagramCipher(options(4)).encrypt(2, bytes("x"))), "unknown-node");
  assert.equal(two().decrypt(one.encrypt(3, bytes("x"))), "misdirected");
  assert.equal(
    two().decrypt(bytes("GET / HTTP/1.1\r\nHost: somebody-else.example\r\nAccept: */*\r\n\r\n")),
    "not-systole",
  );
  const newer = Uint8Array.from(one.encrypt(2, bytes("x")));
  newer[1] = 2;
  assert.equal(two().decrypt(newer), "too-new");
  newer[1] = 0;
  assert.equal(two().decrypt(newer), "too-old");
});

test("a later incarnation of a sender replaces the earlier one, never the reverse", () => {
  const two = new DatagramCipher(options(2));
  const early = new DatagramCipher(options(1, { incarnation: 5 }));
  const twin = new DatagramCipher(options(1, { incarnation: 5 }));
  const late = new DatagramCipher(options(1, { incarnation: 6 }));
  const kept = early.encrypt(2, bytes("kept"));
  assert.equal(text(two.decrypt(early.encrypt(2, bytes("early")))), "early");
  assert.equal(two.decrypt(twin.encrypt(2, bytes("twin"))), "old-life");
  assert.equal(text(two.decrypt(late.encrypt(2, bytes("late")))), "late");
  assert.equal(two.decrypt(kept), "old-life");
});

test("a forged header of a later incarnation does not displace the real one", () => {
  const two = new DatagramCipher(options(2));
  const real = new DatagramCipher(options(1));
  assert.equal(text(two.decrypt(real.encrypt(2, bytes("a")))), "a");
  assert.equal(
    two.decrypt(new DatagramCipher(options(1, { incarnation: 10 ** 12, key: randomBytes(32) })).encrypt(2, bytes("x"))),
    "wrong-key",
  );
  assert.equal(text(two.decrypt(real.encrypt(2, bytes("b")))), "b");
});

test("garbage never throws", () => {
  const two = new DatagramCipher(options(2));
  fc.assert(
    fc.property(fc.uint8Array({ maxLength: 200 }), (garbage) => {
      assert.equal(typeof two.decrypt(garbage), "string");
    }),
    { numRuns: 500, seed: 7 },
  );
});

test("a node configured with another node's id is not mistaken for that node's next incarnation", () => {
  const three = new DatagramCipher(options(3));
  const impostor = new DatagramCipher(options(3, { incarnation: 999 }));
  const one = new DatagramCipher(options(1));
  assert.equal(text(one.decrypt(three.encrypt(1, bytes("a")), 3)), "a");
  assert.equal(one.decrypt(impostor.encrypt(1, bytes("b")), 2), "misnumbered");
  assert.equal(text(one.decrypt(three.encrypt(1, bytes("c")), 3)), "c");
});
