// docs/reference/commands.md matches the program. `npm run golden -- --rewrite` regenerates it.

import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { commandsPage } from "./commands-page.ts";
import { ROOT } from "./pages.ts";

test("the page has every command, option and exit code of the program", async () => {
  const page = await commandsPage();
  const file = join(ROOT, "docs/reference/commands.md");
  if (process.env["SYSTOLE_GOLDEN_REWRITE"] === "1") writeFileSync(file, page);
  assert.equal(readFileSync(file, "utf8"), page, 'regenerate it with "npm run golden -- --rewrite"');
});
