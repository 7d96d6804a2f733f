// Tests that the codes of errors, events and warnings are stable: each released code is still listed, and each listed
// code is still used. The .txt file records the codes of the previous release. `npm run golden -- --rewrite` adds the
// file of a new release, and changes no earlier file. Delete the earlier one once this test passes with both.

import assert from "node:assert/strict";
import { existsSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { ERROR_CODES, WARNING_CODES } from "../../../runtime/kernel/error-codes.ts";
import { EVENT_CODES } from "../../../runtime/kernel/event-codes.ts";
import { ROOT } from "../../docs/pages.ts";
import { RELEASES } from "../../releases.ts";

const LISTED = [
  ...Object.keys(ERROR_CODES).map((code) => `error ${code}`),
  ...EVENT_CODES.map((code) => `event ${code}`),
  ...WARNING_CODES.map((code) => `warning ${code}`),
];

/** Released codes of conditions that cannot arise any more. That of an error stays listed, for programs that name it. */
const RETIRED = [
  "error unknown-encoding",
  "event promoted-down",
  "event recovery-ended",
  "event resources-disabled",
  "event resources-down",
  "event resources-found",
  "event resources-restored",
  "event spawner-ended",
];

/** The source of the program without the lists. */
const source = ["runtime", "sdk"]
  .flatMap((top) =>
    readdirSync(join(ROOT, top), { recursive: true, encoding: "utf8" }).map((file) => join(ROOT, top, file)),
  )
  .filter((file) => file.endsWith(".ts") && !/kernel\/(error|event)-codes\.ts$/.test(file))
  .map((file) => readFileSync(file, "utf8"))
  .join("\n");

const literals = new Set(source.match(/(?<=")[a-z][a-z0-9-]*(?=")/g));
/** The fixed parts of codes that a template completes. */
const prefixes = [...new Set(source.match(/(?<=(?:code: |note\()`)[a-z-]+-(?=\$\{)/g))];

test("every code of an earlier release is still listed", () => {
  const latest = join(import.meta.dirname, `${RELEASES.at(-1)?.name}.txt`);
  if (process.env["SYSTOLE_GOLDEN_REWRITE"] === "1" && !existsSync(latest))
    writeFileSync(latest, `${LISTED.toSorted().join("\n")}\n`);
  assert.ok(existsSync(latest), 'record the codes of the release with "npm run golden -- --rewrite"');

  for (const record of readdirSync(import.meta.dirname).filter((file) => file.endsWith(".txt"))) {
    const released = readFileSync(join(import.meta.dirname, record), "utf8")
      .trim()
      .split("\n");
    assert.deepEqual(
      released.filter((code) => !LISTED.includes(code) && !RETIRED.includes(code)),
      [],
      record,
    );
  }
});

test("every listed code is used", () => {
  const isUsed = (code: string): boolean => literals.has(code) || prefixes.some((prefix) => code.startsWith(prefix));
  assert.deepEqual(
    LISTED.filter((line) => !isUsed(line.replace(/^\w+ /, "")) && !RETIRED.includes(line)),
    [],
  );
});
