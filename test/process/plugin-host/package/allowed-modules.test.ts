// Tests that every module that a plugin may import is available in the bare sandbox.

import assert from "node:assert/strict";
import { test } from "node:test";
import { ALLOWED_MODULES } from "../../../../runtime/plugin-host/package/allowed-modules.ts";
import { describeInSandbox } from "../../../../runtime/plugin-host/sandbox/describe.ts";

test("every module of the allow-list can be imported and used in the sandbox", async () => {
  const names = [...ALLOWED_MODULES];
  const imports = names.map((name, at) => `import * as m${at} from "node:${name}";`).join("\n");

  // The plugin's summary lists any module without exports, and then the results of two real calls.
  const empty = names.map((name, at) => `Object.keys(m${at}).length === 0 ? "${name} " : ""`).join(" + ");
  const crypto = `m${names.indexOf("crypto")}.createHash("sha1").update("a").digest("hex")`;
  const path = `m${names.indexOf("path")}.join("a", "b")`;
  const text = `${imports}
export default { kind: "resource-agent", api: 1, spec: { name: "x", summary: ${empty} + ${crypto} + " " + ${path},
  parameters: { type: "object", properties: {} }, monitor() {}, start() {}, stop() {} } };`;
  const { manifest } = await describeInSandbox({ shown: "Plugin x", module: "", text });
  assert.equal(manifest.summary, "86f7e437faa5a7fce15d1ddcb9eaeaea377667b8 a/b");
});
