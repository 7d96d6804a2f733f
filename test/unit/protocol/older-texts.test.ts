// Events of nodes below feature level 8 do not name their plugin in a field, so it is read from their text. The last
// argument of `isAboutVersionOf` is the node's feature level.
import assert from "node:assert/strict";
import { test } from "node:test";
import { isAboutVersionOf } from "../../../runtime/protocol/older-texts.ts";

test("the text tells the plugin of an event only for a node below feature level 8", () => {
  const event = {
    epochMs: 0,
    kind: "plugin",
    code: "plugin-updated",
    text: "web-proxy runs",
    severity: "info",
  } as const;
  const named = { ...event, plugin: "web-proxy" };

  assert.equal(isAboutVersionOf("web-proxy", { ...named, text: "" }, 8), true);
  assert.equal(isAboutVersionOf("web", named, 8), false);
  assert.equal(isAboutVersionOf("web-proxy", event, 7), true);
  assert.equal(isAboutVersionOf("db", event, 7), false);
  assert.equal(isAboutVersionOf("web-proxy", { ...event, code: "plugin-hangs" }, 7), false);
});
