// docs/reference/sdk.md matches the built types. `npm run golden -- --rewrite` regenerates it.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { test } from "node:test";
import * as sdk from "../../sdk/mod.ts";
import { createFakeWorld } from "../../sdk/testing/fakes.ts";
import { assertPage, ROOT } from "./pages.ts";
import { CORE_NAMES } from "./sdk-core.ts";
import { EXAMPLES, EXAMPLES_DIRECTORY, OTHER_WAYS, sdkPage } from "./sdk-page.ts";

const page = sdkPage();

test("the reference is up to date", () => {
  assertPage("docs/reference/sdk.md", page);
});

test("it has every value that the SDK exports", () => {
  assert.deepEqual(
    Object.keys(sdk).filter((name) => !page.includes(`\n### ${name}\n`)),
    [],
  );
});

test("the core names come first", () => {
  const [, exports = ""] = page.split(/^## systole\/sdk$/m);
  const names = [...exports.matchAll(/^### (.+)$/gm)].map(([, name]) => name);
  assert.deepEqual(names.slice(0, Object.keys(CORE_NAMES).length), Object.keys(CORE_NAMES));
});

test("each define function and each capability has an example that uses it", () => {
  const functions = Object.keys(sdk).filter((name) => name.startsWith("define"));
  // The type of a fake context requires every capability, except the one of transports.
  const members = [...Object.keys(createFakeWorld().context({})), "corosync"];
  // The first three are plain values. `dns` and `shell` are not in the type of `ctx`: they serve node:dns and `$`.
  const others = ["params", "node", "resource", "dns", "shell", ...OTHER_WAYS];
  const capabilities = members.filter((name) => !others.includes(name));
  const subjects = [...functions, ...capabilities.map((name) => `ctx.${name}`)];
  assert.deepEqual([...EXAMPLES.keys()], subjects.sort(), `there must be one file for each in ${EXAMPLES_DIRECTORY}`);

  for (const [subject, source] of EXAMPLES) {
    const uses = subject.startsWith("ctx.") ? `${subject.slice("ctx.".length)} }:` : `export default ${subject}(`;
    assert.ok(source.includes(uses) && page.includes(source), subject);
  }
});

test("the examples compile against the built types, with only what the sandbox has", () => {
  const tsc = join(ROOT, "node_modules/.bin/tsc");
  const { status, stdout, stderr } = spawnSync(tsc, ["--singleThreaded", "-p", EXAMPLES_DIRECTORY], {
    encoding: "utf8",
  });
  assert.equal(status, 0, `${stdout}${stderr}`);
});
