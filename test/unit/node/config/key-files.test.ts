// Key rotation: nodes take each step in turn, and any of them may restart in between.

import assert from "node:assert/strict";
import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { keyFingerprint, newKey, writeKeyFile } from "../../../../runtime/node/config/key.ts";
import { KeyFiles } from "../../../../runtime/node/config/key-files.ts";
import { DatagramCipher } from "../../../../runtime/node/network/encryption.ts";

const OLD = newKey();
const NEW = newKey();
const FINGERPRINT = keyFingerprint(NEW);

function files(t: TestContext): KeyFiles {
  const directory = mkdtempSync(join(tmpdir(), "systole-keys-"));
  t.after(() => rmSync(directory, { recursive: true, force: true }));
  writeKeyFile(join(directory, "key"), OLD);
  return new KeyFiles(join(directory, "key"));
}

// A step returns undefined on success, and otherwise the reason. Likewise, `decrypt` returns a string if it fails.
const STEPS: readonly ((keys: KeyFiles) => string | undefined)[] = [
  (keys) => keys.learn(FINGERPRINT, NEW),
  (keys) => keys.use(FINGERPRINT),
  (keys) => keys.forget(FINGERPRINT),
];

/** Whether a node that starts with these files can decrypt the sender's datagrams. */
function canDecrypt(receiver: KeyFiles, sender: KeyFiles): boolean {
  const common = { cluster: "c", incarnation: 1, featureLevel: 1 };
  const encrypted = new DatagramCipher({ ...common, ...sender.read(), self: 1, peers: [2] }).encrypt(
    2,
    new Uint8Array([7]),
  );
  return (
    typeof new DatagramCipher({ ...common, ...receiver.read(), self: 2, peers: [1] }).decrypt(encrypted) !== "string"
  );
}

test("two nodes one step apart can communicate, and each step is idempotent", (t) => {
  const [one, two] = [files(t), files(t)];
  for (const step of STEPS) {
    for (const node of [one, two]) {
      assert.equal(step(node), undefined);
      assert.equal(step(node), undefined);
      assert.ok(canDecrypt(one, two) && canDecrypt(two, one));
    }
  }
  assert.deepEqual(one.read(), { key: Buffer.from(NEW) });
  assert.equal(existsSync(one.next), false);
});

test("without the new key nothing changes", (t) => {
  const keys = files(t);
  assert.match(keys.learn(FINGERPRINT, undefined) ?? "", /it has no file .*key\.next/);
  assert.match(keys.use(FINGERPRINT) ?? "", /does not have the key/);
  assert.match(keys.forget(FINGERPRINT) ?? "", /another fingerprint/);
  writeKeyFile(keys.next, newKey());
  assert.match(keys.learn(FINGERPRINT, undefined) ?? "", /has another key/);
  assert.deepEqual(keys.read().key, Buffer.from(OLD));
});

test("a third key is refused during a rotation, and a key that not all nodes have learned is dropped", (t) => {
  const [one, two] = [files(t), files(t)];
  const third = newKey();
  for (const keys of [one, two]) keys.learn(FINGERPRINT, NEW);
  one.use(FINGERPRINT);
  for (const keys of [one, two]) {
    const message = keys.learn(keyFingerprint(third), third) ?? "";
    assert.match(message, new RegExp(`End that one first: systole key change --fingerprint ${FINGERPRINT}`));
    keys.drop(keyFingerprint(third));
  }
  assert.ok(canDecrypt(one, two) && canDecrypt(two, one));
  two.drop(FINGERPRINT);
  assert.deepEqual(two.read(), { key: Buffer.from(OLD) });
  assert.equal(two.learn(keyFingerprint(third), third), undefined);
});

test("a running node accepts both keys during a rotation, and then drops the old one", () => {
  const common = { cluster: "c", incarnation: 1, featureLevel: 1 };
  const one = new DatagramCipher({ ...common, key: OLD, self: 1, peers: [2] });
  const two = new DatagramCipher({ ...common, key: OLD, self: 2, peers: [1] });
  const arrives = () => typeof two.decrypt(one.encrypt(2, new Uint8Array([7]))) !== "string";
  assert.ok(arrives());
  two.setKeys({ key: OLD, otherKey: NEW });
  assert.ok(arrives());
  one.setKeys({ key: NEW, otherKey: OLD });
  assert.ok(arrives());
  const late = one.encrypt(2, new Uint8Array([7]));
  one.setKeys({ key: OLD });
  two.setKeys({ key: NEW });
  assert.equal(arrives(), false);
  assert.notEqual(typeof two.decrypt(late), "string");
});
