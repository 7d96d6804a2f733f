// docs/sdk.md matches the built types. `npm run golden -- --rewrite` regenerates it.

import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import * as sdk from "../../sdk/mod.ts";
import { ROOT } from "./pages.ts";
import { sdkPage } from "./sdk-page.ts";

const page = sdkPage();

test("the reference is up to date", () => {
  const file = join(ROOT, "docs/sdk.md");
  if (process.env["SYSTOLE_GOLDEN_REWRITE"] === "1") writeFileSync(file, page);
  assert.equal(readFileSync(file, "utf8"), page, 'regenerate it with "npm run golden -- --rewrite"');
});

test("it has every value that the SDK exports", () => {
  assert.deepEqual(
    Object.keys(sdk).filter((name) => !page.includes(`\n### ${name}\n`)),
    [],
  );
});
