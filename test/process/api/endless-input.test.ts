// Size limits apply while reading, and the limits in the manual are the real ones.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { closeSync, openSync, readFileSync } from "node:fs";
import { test } from "node:test";
import { MAX_CIB_FILE_BYTES } from "../../../runtime/formats/text.ts";
import { MAX_CIB_BYTES } from "../../../runtime/kernel/cib/size.ts";
import { CIB_LIMITS } from "../../../runtime/kernel/limits.ts";
import { readFileBounded, TooLargeError } from "../../../runtime/os/bounded-read.ts";
import { PROGRAM, WAIT_MS } from "../../lab/cluster.ts";

for (const line of ["cib verify /dev/zero", "cib verify -", "node /dev/zero --check"]) {
  test(`systole ${line} stops reading at its limit`, (t) => {
    const endless = openSync("/dev/zero", "r");
    t.after(() => closeSync(endless));
    const args = [PROGRAM, ...line.split(" ")];
    const { stderr } = spawnSync(process.execPath, args, { stdio: [endless, "pipe", "pipe"], timeout: WAIT_MS });
    assert.match(String(stderr), /more than \d+ bytes/);
  });
}

test("a file of exactly the limit is read, and one byte more is not", () => {
  const whole = readFileSync(import.meta.filename);
  assert.deepEqual(readFileBounded(import.meta.filename, whole.length), whole);
  assert.throws(() => readFileBounded(import.meta.filename, whole.length - 1), TooLargeError);
});

test("the manual has the real limits of a CIB", () => {
  const page = new URL("../../../docs/reference/cib-limits.md", import.meta.url);
  const manual = readFileSync(page, "utf8").replaceAll(",", "");
  const rows = {
    "whole document": `${MAX_CIB_BYTES / 2 ** 20} MiB`,
    "elements in the configuration": CIB_LIMITS.elements,
    "one value in the configuration": `${CIB_LIMITS.attributeCharacters} characters`,
    "the name of a transient attribute": `${CIB_LIMITS.nameCharacters} characters`,
    "any other id or name": `${CIB_LIMITS.idCharacters} characters`,
    depth: `${CIB_LIMITS.depth} elements`,
    "attributes of one element": CIB_LIMITS.attributes,
    "also after unpacking": `${MAX_CIB_FILE_BYTES / 2 ** 20} MiB`,
  };
  for (const [name, limit] of Object.entries(rows)) assert.ok(manual.includes(`${name} | ${limit} |`), name);
});
