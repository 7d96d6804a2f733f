// Every test file can be run by area, and the gate names only files that exist.

import assert from "node:assert/strict";
import { test } from "node:test";
import { AREAS, GATE_FILES, listByArea } from "../../runner/areas.ts";
import { COSTLY, SUITES, testFiles } from "../../runner/suites.ts";

const files = testFiles();

test("every test file is in an area", () => {
  const strays = files.filter((file) => !Object.values(AREAS).some(({ paths }) => paths.test(file)));
  assert.deepEqual(strays, []);
});

test("the gate names existing files that `npm test` leaves out", () => {
  const slow = files.filter((file) => !SUITES.quick.includes(file));
  assert.deepEqual(
    [...GATE_FILES, ...COSTLY].filter((entry) => !slow.some((file) => file.startsWith(entry))),
    [],
  );
});

test("a file of several areas is listed once", () => {
  assert.deepEqual(listByArea(["interop/redis-remote.test.ts", "interop/booth.test.ts"]), [
    "  databases: interop/redis-remote",
    "  tickets: interop/booth",
  ]);
});
