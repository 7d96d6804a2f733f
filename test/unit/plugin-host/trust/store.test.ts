// Tests that the content-addressed bundle store returns the requested bytes or nothing, in a temporary directory.

import assert from "node:assert/strict";
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { digestOf } from "../../../../runtime/plugin-host/package/digest.ts";
import { openBundleStore } from "../../../../runtime/plugin-host/trust/store.ts";

const directory = mkdtempSync(join(tmpdir(), "systole-store-"));
after(() => rmSync(directory, { recursive: true, force: true }));
const store = openBundleStore(join(directory, "agreed"));
const bytes = Uint8Array.from(Buffer.from("export default 1;"));

test("a stored bundle is read back; a modified or missing one is not", () => {
  assert.equal(store.read(digestOf(bytes)), undefined);
  const sha512 = store.write(bytes);
  assert.equal(sha512, digestOf(bytes));
  assert.deepEqual(store.read(sha512), bytes);
  writeFileSync(store.pathOf(sha512), "export default 2;");
  assert.equal(store.read(sha512), undefined);
  assert.equal(store.write(bytes), sha512);
  assert.deepEqual(store.read(sha512), bytes);
});

test("unreferenced bundles are eventually removed, and referenced ones stay", () => {
  const named = store.write(bytes);
  for (let at = 0; at < 20; at += 1) store.write(Buffer.from(`export default ${at + 10};`));
  store.prune(new Set([named]));
  assert.deepEqual(store.read(named), bytes);
  assert.equal(readdirSync(join(directory, "agreed")).length, 1 + 8);
});

test("an unwritable directory is reported", () => {
  writeFileSync(join(directory, "file"), "");
  assert.throws(
    () => openBundleStore(join(directory, "file")).write(bytes),
    /^PluginError: A bundle cannot be written to .*file: /,
  );
});
