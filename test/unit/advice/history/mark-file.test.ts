// The file of the availability record.

import assert from "node:assert/strict";
import { appendFileSync, mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { MarkFile } from "../../../../runtime/advice/history/recorder/mark-file.ts";
import type { Mark } from "../../../../runtime/model/records/availability/marks.ts";

const mark = (epochMs: number): Mark => ({ kind: "disabled", resource: "web", earliestEpochMs: epochMs, epochMs });

/** A file that is full at four lines. `retained` are the marks that the node still has in memory. */
function fileIn(t: TestContext, retained: readonly Mark[]) {
  const directory = mkdtempSync(join(tmpdir(), "systole-marks-"));
  t.after(() => rmSync(directory, { recursive: true, force: true }));
  const warnings: string[] = [];
  const file = new MarkFile({ directory, retained: () => retained, warn: (text) => warnings.push(text), maxLines: 4 });
  const add = (...times: readonly number[]): Promise<void> => {
    file.add(times.map(mark));
    return file.flush();
  };
  return { file, add, warnings, path: join(directory, "availability.jsonl") };
}

test("a torn line loses no other, and a full file is replaced by the retained marks", async (t) => {
  const { file, add, path } = fileIn(t, [mark(4), mark(5)]);
  await add(1);
  appendFileSync(path, '{"kind":"up","reso');
  await add(2);
  assert.deepEqual(await file.load(), [mark(1), mark(2)]);

  await add(3, 4, 5);
  assert.deepEqual(await file.load(), [mark(4), mark(5)]);
});

test("a failed write is reported once, and made up for", async (t) => {
  const { file, add, path, warnings } = fileIn(t, [1, 2, 3].map(mark));
  // A directory in place of the file makes the writes fail.
  mkdirSync(path);
  await add(1);
  await add(2);
  assert.equal(warnings.length, 1);

  rmSync(path, { recursive: true });
  await add(3);
  assert.deepEqual(await file.load(), [1, 2, 3].map(mark));
});
