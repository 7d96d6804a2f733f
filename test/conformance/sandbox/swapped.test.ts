// A plugin's file that is swapped after it was checked. A naive host runs the new file; the real one always runs the
// bytes that it has checked.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { findDeno } from "../../../runtime/plugin-host/sandbox/program.ts";
import { openBundleStore } from "../../../runtime/plugin-host/trust/store.ts";
import { formatOutcome, Harness } from "./harness.ts";

const deno = findDeno();
const skip = deno === undefined ? "there is no Deno for this platform (npm package deno)" : false;
const directory = mkdtempSync(join(tmpdir(), "systole-swapped-"));
after(() => rmSync(directory, { recursive: true, force: true }));

/**
 * A plugin whose monitor fails with `who` as its reason. With the parameter `does: "end"` it loops for ever, so that
 * the host ends its process.
 */
const pluginNamed = (who: string): string => `export default { kind: "resource-agent", api: 1, spec: {
  name: "swapped", summary: "x", parameters: { type: "object", properties: { does: { type: "string" } } },
  async monitor(ctx) { if (ctx.params.does === "end") for (;;); return { failed: ${JSON.stringify(who)} }; },
  async start() {}, async stop() {},
} };`;

test("outside the sandbox, the swapped file runs although another was checked", { skip }, () => {
  const file = join(directory, "naive.mjs");
  const digest = (): string => createHash("sha512").update(readFileSync(file)).digest("hex");
  writeFileSync(file, `console.log("the bytes that were looked at");`);
  const checkedDigest = digest();
  writeFileSync(file, `console.log("other bytes");`);
  assert.notEqual(digest(), checkedDigest);
  assert.equal(
    execFileSync(deno ?? "", ["run", "--quiet", "--no-config", file], { encoding: "utf8" }),
    "other bytes\n",
  );
});

test("a plugin's file that is swapped before its process restarts", { skip, timeout: 600_000 }, async () => {
  const harness = new Harness(directory, { name: "swapped", source: pluginNamed("the bytes that were looked at") });
  try {
    assert.equal(formatOutcome(await harness.attack({ does: "" })), "the bytes that were looked at");
    writeFileSync(join(directory, "swapped/swapped.js"), pluginNamed("other bytes"));
    await harness.attack({ does: "end" }, { timeoutMs: 200 });
    await harness.until(({ code }) => code === "plugin-ended");
    assert.equal(formatOutcome(await harness.attack({ does: "" })), "the bytes that were looked at");
  } finally {
    await harness.close();
  }
});

test("a bundle that is swapped in the store is not read", () => {
  const store = openBundleStore(join(directory, "store"));
  const sha512 = store.write(Buffer.from("export default 1;"));
  assert.equal(Buffer.from(store.read(sha512) ?? []).toString(), "export default 1;");
  writeFileSync(store.pathOf(sha512), "export default 2;");
  assert.equal(store.read(sha512), undefined);
});
