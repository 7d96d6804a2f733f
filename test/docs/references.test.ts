// The generated reference pages match the source. `npm run golden -- --rewrite` regenerates them.

import assert from "node:assert/strict";
import { test } from "node:test";
import { ERROR_CODES } from "../../runtime/os/errors.ts";
import { controlApiPage } from "./control-api-page.ts";
import { errorsPage } from "./errors-page.ts";
import { explainPage } from "./explain-page.ts";
import { assertPage, readPage } from "./pages.ts";
import { problemsPage } from "./problems-page.ts";

for (const [path, generate] of Object.entries({
  "docs/errors.md": errorsPage,
  "docs/reference/problems.md": problemsPage,
  "docs/reference/control-api.md": controlApiPage,
  "docs/reference/explain-json.md": explainPage,
})) {
  test(`${path} is up to date`, () => assertPage(path, generate()));
}

test("every error code has a row", () => {
  const rows = [...errorsPage().matchAll(/^\| `([\w-]+)` \|/gm)].map(([, code]) => code);
  assert.deepEqual(rows, Object.keys(ERROR_CODES));
});

test("the error codes in the troubleshooting guide exist", () => {
  const section =
    readPage("docs/operate/troubleshooting.md").text.split("\n## A command fails\n")[1]?.split("\n## ")[0] ?? "";
  const cells = [...section.matchAll(/^\| (`.+?) \|/gm)].map(([, cell = ""]) => cell);
  const codes = cells.flatMap((cell) => cell.replaceAll("`", "").split(", "));
  assert.ok(codes.length > 5);
  assert.deepEqual(
    codes.filter((code) => !Object.hasOwn(ERROR_CODES, code)),
    [],
  );
});
