// docs/reference/commands.md matches the program. `npm run golden -- --rewrite` regenerates it.

import { test } from "node:test";
import { commandsPage } from "./commands-page.ts";
import { assertPage } from "./pages.ts";

test("the page has every command, option and exit code of the program", async () => {
  const page = await commandsPage();
  assertPage("docs/reference/commands.md", page);
});
