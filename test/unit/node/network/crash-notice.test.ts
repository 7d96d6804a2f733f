// Tests the file of the crash notice, and what a peer accepts as a notice.

import assert from "node:assert/strict";
import { existsSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { CrashNoticeFile, readCrashNotice } from "../../../../runtime/node/network/crash-notice.ts";
import { DatagramCipher } from "../../../../runtime/node/network/encryption.ts";

const keyOf = (byte: number) => new Uint8Array(32).fill(byte);
const cipherOf = (self: number, key = keyOf(0)) =>
  new DatagramCipher({ key, cluster: "shop", self, incarnation: 7, featureLevel: 9, peers: [] });

const PEERS = [{ number: 2, id: "n2", addresses: ["192.0.2.2:7001"], others: [["[2001:db8::2]:7002"]] }];
const NOTICE = { type: "crash-notice", node: 1, incarnation: 7 };

/** The file of n1. */
function written(t: TestContext) {
  const directory = mkdtempSync(join(tmpdir(), "systole-notice-"));
  t.after(() => rmSync(directory, { recursive: true }));
  const path = join(directory, "notice");
  const cipher = cipherOf(1);
  const file = new CrashNoticeFile(cipher, assert.fail);
  file.keepAt(path, PEERS);

  const lines = () => readFileSync(path, "utf8").trimEnd().split("\n");
  return { path, cipher, file, lines, datagram: () => Buffer.from(lines()[0]?.split(" ")[1] ?? "") };
}

test("the file has a line for each address, and is deleted on request", (t) => {
  const { path, file, lines } = written(t);
  assert.deepEqual(
    lines().map((line) => line.split(" ")[0]),
    ["192.0.2.2/7001", "2001:db8::2/7002"],
  );

  file.keepAt(undefined, PEERS);
  file.renew(PEERS);
  assert.equal(existsSync(path), false);
});

test("only its receiver accepts the notice, under the present key, and no other datagram counts as one", (t) => {
  const { cipher, file, datagram } = written(t);
  assert.deepEqual(readCrashNotice(cipherOf(2), datagram()), NOTICE);
  assert.equal(readCrashNotice(cipherOf(3), datagram()), undefined);
  assert.equal(readCrashNotice(cipherOf(2, keyOf(1)), datagram()), undefined);

  const other = Buffer.from(cipher.encrypt(2, Buffer.from("heartbeat"))).toString("base64");
  assert.equal(readCrashNotice(cipherOf(2), Buffer.from(other)), undefined);

  cipher.setKeys({ key: keyOf(1) });
  file.renew(PEERS);
  assert.deepEqual(readCrashNotice(cipherOf(2, keyOf(1)), datagram()), NOTICE);
});
