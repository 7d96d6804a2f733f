// docs/systemd.md shows the current unit, and explains only lines that it has.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { ROOT, readPage } from "./pages.ts";

test("the page has the unit of the project", () => {
  const unit = readFileSync(join(ROOT, "runtime/packaging/systole.service"), "utf8");
  const { blocks, text } = readPage("docs/systemd.md");
  assert.equal(`${blocks.find(({ language }) => language === "ini")?.text}\n`, unit);
  const explained = [...text.matchAll(/^\| `([A-Z]\w+=[^`]+)` \|/gm)].map(([, line]) => line);
  assert.ok(explained.length > 5);
  assert.deepEqual(
    explained.filter((line) => !unit.split("\n").includes(line ?? "")),
    [],
  );
});
