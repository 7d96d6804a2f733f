// File selection and repeated passes of a profile.

import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { CIB_TEXT, systole } from "../fake-node.ts";

let directory = "";

before(() => {
  directory = mkdtempSync(join(tmpdir(), "systole-profile-"));
  for (const name of ["b.xml", "a.xml", "C.xml", ".hidden.xml", "notes.txt"])
    writeFileSync(join(directory, name), CIB_TEXT);
  mkdirSync(join(directory, "folder.xml"));
});

after(() => rmSync(directory, { recursive: true, force: true }));

test("a profile of a directory reads its .xml files in byte order", async () => {
  const { code, out } = await systole(["simulate", "--profile", directory, "--repeat", "2"]);
  const lines = out.replace(/\d+\.\d\d secs/g, "TIME").split("\n");
  const items = ["C", "a", "b"].map((name) => `  * Testing ${directory}/${name}.xml ... TIME`);
  assert.deepEqual(lines, ["Timings:", ...items, ""]);
  assert.equal(code, 0);
});

test("a profile of one file reports the passes and the seconds as data", async () => {
  const { out } = await systole(["simulate", "-P", join(directory, "a.xml"), "-N", "3", "--json"]);
  const [timing, ...more] = JSON.parse(out).timings;
  assert.deepEqual(more, []);
  assert.equal(timing.file, join(directory, "a.xml"));
  assert.equal(timing.passes, 3);
  assert.ok(timing.cpuSeconds > 0);
});

test("each pass plans from scratch: the scores are printed once per pass", async () => {
  const { out } = await systole(["simulate", "-P", join(directory, "a.xml"), "-N", "3", "-s", "-Q"]);
  const scores = out.split("\n").filter((line) => line.startsWith("primitive: web allocation score on n1:"));
  assert.equal(scores.length, 3);
});

test("an invalid number of passes and a missing directory are refused with a message", async () => {
  const often = await systole(["simulate", "-P", directory, "-N", "often"]);
  assert.equal(often.code, 64);
  assert.match(often.err, /--repeat needs a whole number .*"often"/);
  const nowhere = await systole(["simulate", "-P", join(directory, "missing")]);
  assert.equal(nowhere.code, 1);
  assert.match(nowhere.err, /cannot be read .* Name a CIB, or a directory with CIBs in files that end in \.xml\./);
});

test("a directory without a CIB is reported", async () => {
  const { code, out, err } = await systole(["simulate", "--profile", join(directory, "folder.xml")]);
  assert.equal(out, "");
  assert.match(err, /has no file that ends in \.xml, so nothing was timed/);
  assert.equal(code, 0);
});
