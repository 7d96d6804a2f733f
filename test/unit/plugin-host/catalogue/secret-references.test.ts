// Tests references to secrets that are stored on the node, with real files and environment variables.

import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { lookUpSecrets, resolveSecrets } from "../../../../runtime/plugin-host/catalogue/secret-references.ts";

test("files are read without their final newline, variables are resolved, and other values are unchanged", async (context) => {
  const directory = mkdtempSync(join(tmpdir(), "systole-secret-"));
  context.after(() => rmSync(directory, { recursive: true }));
  const file = join(directory, "bmc");
  writeFileSync(file, "hu sh\n");
  process.env["SYSTOLE_TEST_SECRET"] = "quiet";
  context.after(() => delete process.env["SYSTOLE_TEST_SECRET"]);
  const given = { a: `secret:file:${file}`, b: "secret:env:SYSTOLE_TEST_SECRET", c: "secret:none", d: 5, e: "" };
  assert.deepEqual(await resolveSecrets(given, "x"), {
    given: { a: "hu sh", b: "quiet", c: "secret:none", d: 5, e: "" },
    secrets: ["hu sh", "quiet"],
  });
});

test("a missing secret is refused with its location, or omitted where refusal is not allowed", async () => {
  for (const [value, problem] of [
    [
      "secret:file:/no/such/file",
      /secret of parameter password cannot be used here: \/no\/such\/file cannot be read \(ENOENT\)/,
    ],
    ["secret:file:/dev/zero", /\/dev\/zero is not a regular file/],
    ["secret:/no/such/file", /cannot be read/],
    ["secret:file:bmc", /bmc is not an absolute path/],
    ["secret:env:SYSTOLE_NO_SUCH", /has no SYSTOLE_NO_SUCH/],
  ] as const) {
    await assert.rejects(resolveSecrets({ password: value }, "power"), { code: "not-installed", message: problem });
    assert.deepEqual(await resolveSecrets({ password: value, user: "a" }), { given: { user: "a" }, secrets: [] });
  }
});

test("Pacemaker's secret is read from the directory of its resource, if it matches its MD5 sum", async (context) => {
  const directory = mkdtempSync(join(tmpdir(), "systole-secret-"));
  context.after(() => rmSync(directory, { recursive: true }));
  const file = join(directory, "db", "password");
  mkdirSync(join(directory, "db"));
  writeFileSync(file, "hush\n");
  writeFileSync(`${file}.sign`, `${createHash("md5").update("hush").digest("hex")}\n`);
  const resolve = () => lookUpSecrets({ password: "lrm://" }, "db:1", undefined, directory);
  assert.deepEqual(await resolve(), [["password", { secret: "hush" }]]);

  writeFileSync(file, "other\n");
  assert.deepEqual(Object.keys((await resolve())[0]?.[1] ?? {}), ["problem"]);
});
