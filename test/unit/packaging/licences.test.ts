// A package includes the licence of everything that it bundles.

import assert from "node:assert/strict";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { licences, packages } from "../../../runtime/packaging/licences.ts";
import { ROOT } from "../../docs/pages.ts";

test("every bundled component is listed with its licence", async () => {
  const brought = await packages(ROOT, process.arch);
  const text = licences(ROOT, brought, "The licence of Node.js");
  assert.ok(brought.length > 20);
  assert.ok(!brought.some(({ name }) => name === "typescript"), "what only developers need stays out");
  for (const { name, version } of brought) assert.ok(text.includes(`\n${name} ${version}: `), name);
  assert.match(text, /\nNode\.js \d[\s\S]+The licence of Node\.js[\s\S]+\n@deno\/[\s\S]+the Deno authors/);
  assert.match(text, /\nzx [\s\S]+\nchalk@/, "also what is compiled into zx");
  const bare = text.match(/declares the licence .+, and has no licence text/g) ?? [];
  assert.ok(bare.length <= 2, "few authors leave the text out");
});

test("NOTICE names no file that was moved or deleted", () => {
  const paths = readFileSync(join(ROOT, "NOTICE"), "utf8").match(/\bruntime\/\S+/g) ?? [];

  assert.ok(paths.length > 0);
  for (const path of paths) assert.ok(existsSync(join(ROOT, path)), path);
});
