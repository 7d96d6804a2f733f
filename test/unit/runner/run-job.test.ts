// The runner reports every way in which a test file can fail.

import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, relative } from "node:path";
import { type TestContext, test } from "node:test";
import { bundleJobs, programOf } from "../../runner/bundle.ts";
import { runJob } from "../../runner/run-job.ts";
import { TEST_DIRECTORY } from "../../runner/suites.ts";
import { skipIfQuick } from "../../runs.ts";

const PASSES = `test("passes", () => {});`;

/** Runs one job with a file for each text. */
async function run(t: TestContext, texts: readonly string[], timeoutMs = 120_000) {
  const directory = mkdtempSync(join(tmpdir(), "systole-runner-"));
  t.after(() => rmSync(directory, { recursive: true }));
  const files = texts.map((text, index) => {
    const path = join(directory, `${index}.test.ts`);
    writeFileSync(path, `import { after, test } from "node:test";\n${text}`);
    return relative(TEST_DIRECTORY, path);
  });

  const job = {
    name: "job",
    id: "job",
    files,
    bundled: true,
    isolated: false,
    online: false,
    realTime: false,
    timeoutMs,
  };
  await bundleJobs([job], directory);
  const { records, logs } = await runJob(job, programOf(job, directory), directory);

  const having = (outcome: string) => records.filter((record) => record.outcome === outcome);
  return { files, logs, passed: having("passed"), failed: having("failed"), skipped: having("skipped") };
}

test("a shard counts each test once, for its file, and locates a failure in the source", async (t) => {
  const texts = [`test("fails", () => { throw new Error("no"); });`, PASSES, `test("skips", { skip: "why" });`];
  const { files, passed, failed, skipped } = await run(t, texts);
  const reported = [...failed, ...passed, ...skipped].map(({ file }) => file);

  assert.deepEqual(reported, files);
  assert.match(failed[0]?.text ?? "", /0\.test\.ts:2:/);
  assert.equal(skipped[0]?.text, "why");
});

const FAULTS = {
  "throws while it loads": `${PASSES} throw new Error("no");`,
  "exits with 0 in a test": `${PASSES} test("exits", () => process.exit(0));`,
  "has a failing hook": `after(() => { throw new Error("no"); }); ${PASSES}`,
  "throws after its test has ended": `test("late", () => void setTimeout(() => { throw new Error("no"); }, 20));`,
  "has no test": "",
};

for (const [fault, text] of Object.entries(FAULTS)) {
  test(`a file that ${fault} fails, alone and in a shard, and its logs are kept`, async (t) => {
    for (const texts of [[text], [PASSES, text, PASSES]]) {
      const { failed, logs } = await run(t, texts);

      assert.ok(failed.length > 0, `among ${texts.length} files`);
      assert.notEqual(logs, undefined);
    }
  });
}

test("a process that does not exit is killed, and fails", async (t) => {
  const { failed } = await run(t, [`${PASSES} setInterval(() => {}, 1000);`], 300);

  assert.equal(failed.length, 1);
});

test("a file may outlast its timeout while its tests keep ending", { skip: skipIfQuick }, async (t) => {
  const waits = `test("waits", () => new Promise((resolve) => setTimeout(resolve, 1_000)));`;
  const { passed, failed } = await run(t, [waits.repeat(21)], 20_000);

  assert.deepEqual([passed.length, failed.length], [21, 0]);
});
