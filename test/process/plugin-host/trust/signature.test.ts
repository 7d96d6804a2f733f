// Tests plugin signatures, signature policies and invalid keys.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { generateKeyPairSync, type KeyObject } from "node:crypto";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { digestOf } from "../../../../runtime/plugin-host/package/digest.ts";
import {
  fingerprintOf,
  readTrustedKey,
  signDigest,
  signersOf,
  type TrustedKey,
  verifySignatures,
} from "../../../../runtime/plugin-host/trust/signature.ts";

const directory = mkdtempSync(join(tmpdir(), "systole-signature-"));
after(() => rmSync(directory, { recursive: true, force: true }));

function keyPair(name: string): { readonly privateKey: KeyObject; readonly trusted: TrustedKey } {
  const { publicKey, privateKey } = generateKeyPairSync("ed25519");
  const file = join(directory, `${name}.pub.pem`);
  writeFileSync(file, publicKey.export({ type: "spki", format: "pem" }));
  return { privateKey, trusted: readTrustedKey(file) };
}

const release = keyPair("release");
const stranger = keyPair("stranger");
const digest = digestOf(Buffer.from("a bundle"));
const otherDigest = digestOf(Buffer.from("another bundle"));
const signature = signDigest(digest, release.privateKey);

test("a signature is bound to one digest and one key", () => {
  const keys = [stranger.trusted, release.trusted];
  assert.deepEqual(signersOf(digest, [signature], keys), [release.trusted]);
  assert.deepEqual(signersOf(otherDigest, [signature], keys), []);
  assert.deepEqual(signersOf(digest, [signDigest(digest, stranger.privateKey)], [release.trusted]), []);
  assert.deepEqual(signersOf(digest, [Buffer.alloc(64).toString("base64"), "garbage", signature], keys), [
    release.trusted,
  ]);
});

test("each policy gives its verdict", () => {
  const keys = [release.trusted];
  const strange = signDigest(digest, stranger.privateKey);
  for (const policy of ["require", "warn", "off"] as const) {
    const signed = verifySignatures("Plugin x", digest, [signature], { policy, keys });
    assert.deepEqual(signed, {
      signers: [release.trusted.fingerprint],
      text: `signed by ${release.trusted.fingerprint}`,
    });
    const unsigned = verifySignatures("Plugin x", digest, [], { policy, keys });
    const wrong = verifySignatures("Plugin x", digest, [strange], { policy, keys });
    if (policy === "off") {
      assert.equal(unsigned.problem, undefined);
      assert.equal(unsigned.text, "not signed (the policy is off)");
    } else {
      assert.match(unsigned.problem?.message ?? "", /^Plugin x is not signed\. Sign it with `systole plugin sign`/);
      assert.match(
        wrong.problem?.message ?? "",
        /^Plugin x is not signed by a trusted key: 1 signature\(s\), none by one of the 1 trusted keys\./,
      );
    }
  }
});

test("invalid keys are refused with a remedy", () => {
  const wrong = (name: string, text: string | Buffer): string => {
    writeFileSync(join(directory, name), text);
    return join(directory, name);
  };
  const rsa = generateKeyPairSync("rsa", { modulusLength: 1024 }).publicKey.export({ type: "spki", format: "pem" });
  const secret = release.privateKey.export({ type: "pkcs8", format: "pem" });
  assert.throws(
    () => readTrustedKey(join(directory, "nowhere")),
    /cannot be read, so no plugin could be verified with it/,
  );
  assert.throws(
    () => readTrustedKey(wrong("rsa.pem", rsa)),
    /not an Ed25519 public key in PEM form \(it is of type rsa\)/,
  );
  assert.throws(() => readTrustedKey(wrong("text.pem", "hello")), /not an Ed25519 public key/);
  assert.throws(() => readTrustedKey(wrong("secret.pem", secret)), /is a private key, and a node needs the public one/);
});

test("openssl makes the same signatures", (t) => {
  const key = join(directory, "release.pem");
  writeFileSync(key, release.privateKey.export({ type: "pkcs8", format: "pem" }));
  writeFileSync(join(directory, "message"), `systole plugin ${digest}`);
  let made: Buffer;
  try {
    made = execFileSync("openssl", ["pkeyutl", "-sign", "-rawin", "-inkey", key, "-in", join(directory, "message")]);
  } catch (error) {
    return t.skip(`openssl: ${error instanceof Error ? error.message.split("\n")[0] : ""}`);
  }
  assert.equal(made.toString("base64"), signature);
  assert.match(fingerprintOf(release.trusted.key), /^SHA256:[A-Za-z0-9+/]{43}$/);
});
