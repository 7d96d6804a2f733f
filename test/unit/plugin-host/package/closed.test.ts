// Tests the final check that a bundle is self-contained, whoever built it. CLOSED lists modules that pass, and OPEN
// those that are refused, each with its message.

import assert from "node:assert/strict";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { refuseOpenBundle } from "../../../../runtime/plugin-host/package/closed.ts";
import { checkClosed } from "../../../../runtime/plugin-host/package/closed-check.ts";
import { isKnownClosed, markClosed } from "../../../../runtime/plugin-host/package/known-closed.ts";
import { MAX_BUNDLE_BYTES } from "../../../../runtime/plugin-host/package/limits.ts";

async function check(code: string): Promise<void> {
  refuseOpenBundle(new TextEncoder().encode(code), "Plugin x");
}

const CLOSED: readonly string[] = [
  'import { createHash } from "node:crypto"; export default createHash;',
  'import * as buffer from "node:buffer"; export { buffer as default };',
  "export default { require: 1, import: 2 }.require;",
  "export default (function (require, module) { return require(1); });",
  "export default \"import('/etc/passwd')\";",
  "export default `import('/etc/passwd')`;",
  "const a = 1; export default a / 2 /* import is a word */;",
  "export default /import\\('x'\\)/;",
  "class A { require() {} static import = 1 } export default A;",
];

for (const code of CLOSED) test(`closed: ${code}`, () => check(code));

const OPEN: readonly (readonly [string, RegExp])[] = [
  ['import x from "/etc/passwd" with { type: "text" };', /imports "\/etc\/passwd" with attributes \(line 1\)/],
  ['import x from "node:crypto" with { type: "json" };', /with attributes/],
  ['import "./other.mjs";', /imports "\.\/other\.mjs"; allowed are node:assert/],
  ['import "crypto";', /imports "crypto"/],
  ['import "node:fs";', /imports "node:fs"/],
  ['import "node:crypto/../fs";', /imports "node:crypto/],
  ['\n\nexport * from "file:///etc/passwd";', /imports "file:\/\/\/etc\/passwd"; .* \(line 3\)/],
  ['export { default } from "node:fs";', /imports "node:fs"/],
  ['export default () => import("node:crypto");', /uses a dynamic import\(\)/],
  ["export default (x) => import(x);", /import\(\)/],
  // biome-ignore lint/suspicious/noTemplateCurlyInString: it is code that is looked at.
  ["export default `${import('x')}`;", /import\(\)/],
  ["export default 1 /import('x')/ 2;", /import\(\)/],
  ["export default /x/ /import('x')/ 2;", /import\(\)/],
  ["const a = { [import('x')]: 1 };", /import\(\)/],
  ["class A { static { import('x'); } }", /import\(\)/],
  ["function f(a = import('x')) {}", /import\(\)/],
  ["label: for (;;) { import('x') }", /import\(\)/],
  ["export default import.meta.url;", /uses import\.meta/],
  ["export default typeof require;", /uses require/],
  ["export default { require };", /uses require/],
  ["globalThis[require('x')];", /uses require/],
  ["//# sourceMappingURL=/etc/passwd\nexport default 1;", /has the comment/],
  ['/// <reference types="/etc/passwd" />\nexport default 1;', /has the comment/],
  ['// @deno-types="/etc/passwd"\nexport default 1;', /has the comment/],
  ['/** @type {import("/etc/passwd")} */\nexport default 1;', /has the comment/],
  ["/** @jsxImportSource /etc/passwd */\nexport default 1;", /has the comment/],
];

for (const [code, message] of OPEN) {
  test(`open: ${JSON.stringify(code)}`, async () => {
    await assert.rejects(check(code), (error: unknown) => {
      assert.ok(error instanceof Error && "code" in error);
      assert.equal(error.code, "plugin-closed");
      assert.match(error.message, message);
      return true;
    });
  });
}

test("input that is not a module, not text, or too large is refused", async () => {
  await assert.rejects(check("export default {"), /plugin|does not parse as an ES module/);
  await assert.rejects(check("import defer * as x from 'y';"), /does not parse|imports by/);
  await assert.rejects(check("import source x from 'y';"), /does not parse|imports by/);
  assert.throws(() => refuseOpenBundle(Uint8Array.of(0xff, 0xfe), "Plugin x"), /not UTF-8 text/);
  assert.throws(() => refuseOpenBundle(new Uint8Array(MAX_BUNDLE_BYTES + 1), "Plugin x"), /4194304 are allowed/);
  await assert.rejects(
    check(`export default ${"[".repeat(3_000)}${"]".repeat(3_000)};`),
    /nested too deeply|does not parse/,
  );
});

const BUILT = fileURLToPath(new URL("../../../../dist/plugins", import.meta.url));

test("the bundled plugins are self-contained", {
  skip: existsSync(BUILT) ? false : "missing: dist (npm run build)",
}, () => {
  // Transports are not sandboxed.
  const files = readdirSync(BUILT, { recursive: true, encoding: "utf8" }).filter(
    (file) => file.endsWith(".mjs") && !file.startsWith("comms"),
  );
  assert.ok(files.length > 5);
  for (const file of files) refuseOpenBundle(readFileSync(`${BUILT}/${file}`), file);
});

test("a node skips the check for marked bundles, and for no other bytes", () => {
  const bytes = Buffer.from('import "./released.mjs";');
  assert.throws(() => refuseOpenBundle(bytes, "x"), { code: "plugin-closed" });
  markClosed(bytes);
  refuseOpenBundle(bytes, "x");
  assert.throws(() => refuseOpenBundle(Buffer.from('import "./released.mjs"; '), "x"), { code: "plugin-closed" });
});

test("a large bundle is checked in another thread, with the same result", async () => {
  const large = (end: string) => Buffer.from(`${"globalThis.a = [1, 2, 3];\n".repeat(10_000)}${end}`);
  const closed = large("export default 1;");
  const checking = checkClosed(closed, "Plugin x");
  assert.equal(isKnownClosed(closed), false);
  await checking;
  assert.equal(isKnownClosed(closed), true);
  const open = large('import "node:fs";');
  await assert.rejects(checkClosed(open, "Plugin x"), { code: "plugin-closed", message: /"node:fs".*line 10001/ });
  assert.equal(isKnownClosed(open), false);
});
