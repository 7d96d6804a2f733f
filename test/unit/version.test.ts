// The version is the same everywhere in the release.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { SYSTOLE_VERSION } from "../../runtime/kernel/release.ts";

test("the version is that of package.json", () => {
  const { version } = JSON.parse(readFileSync(new URL("../../package.json", import.meta.url), "utf8"));
  assert.equal(SYSTOLE_VERSION, version);
});
