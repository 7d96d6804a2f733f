// Tests the file with the list of problems.

import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { ProblemFile } from "../../../../runtime/node/store/problem-file.ts";

const ENTRY = {
  kind: "page",
  key: "a",
  revision: 1,
  sinceEpochMs: 1,
  code: "",
  level: 1,
  title: "",
  text: "",
} as const;

test("only the same cluster reads the last list, and a damaged or unwritable file costs one warning", async (t) => {
  const stateDirectory = mkdtempSync(join(tmpdir(), "systole-problems-"));
  t.after(() => rmSync(stateDirectory, { recursive: true, force: true }));
  const warnings: string[] = [];
  const open = (cluster: string) => new ProblemFile({ stateDirectory, cluster, warn: (text) => warnings.push(text) });

  const file = open("shop");
  assert.deepEqual(await file.load(), []);
  file.save([]);
  file.save([ENTRY]);
  await file.flush();
  assert.deepEqual([await open("shop").load(), await open("other").load(), warnings], [[ENTRY], [], []]);

  writeFileSync(join(stateDirectory, "problems.json"), "{");
  assert.deepEqual([await file.load(), warnings.length], [[], 1]);
  rmSync(stateDirectory, { recursive: true });
  file.save([ENTRY]);
  await file.flush();
  assert.equal(warnings.length, 2);
});
