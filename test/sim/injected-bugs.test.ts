// Bugs in kernel and store are found (see find-bugs.ts), and nothing but the simulator can inject one.

import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { describe, test } from "node:test";
import { fileURLToPath } from "node:url";
import { testBugsOf } from "./find-bugs.ts";
import { INJECTED_BUGS } from "./injected-bugs.ts";

const RUNTIME = fileURLToPath(new URL("../../runtime/", import.meta.url));

describe("a bug in kernel or store is found", () => testBugsOf("kernel"));

describe("nothing but the simulator can inject a bug", () => {
  const sources = readdirSync(RUNTIME, { recursive: true, encoding: "utf8" }).filter((path) => path.endsWith(".ts"));
  const mentions = (path: string, word: string) => readFileSync(`${RUNTIME}${path}`, "utf8").includes(word);

  test("the composition root, the command line, the API and the readers of files and datagrams do not refer to it", () => {
    const allowed = /^(kernel|services|sim)\/|^node\/store\//;
    const found = sources.filter(
      (path) =>
        !allowed.test(path) && /InjectedBug|BugInject|injectedBug/.test(readFileSync(`${RUNTIME}${path}`, "utf8")),
    );
    assert.deepEqual(found, []);
  });

  test("each bug is injected in one place, or in up to three that enforce the same rule", () => {
    for (const name of Object.keys(INJECTED_BUGS)) {
      const asks = sources.filter((path) => mentions(path, `, "${name}")`));
      assert.ok(asks.length >= 1 && asks.length <= 3, `${name} is asked for in ${asks.join(", ") || "no file"}`);
    }
  });
});
