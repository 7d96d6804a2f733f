// Tests that the archive of `systole report` is read in place of a CIB.

import assert from "node:assert/strict";
import { test } from "node:test";
import { readCibFile } from "../../../runtime/cli/cib-file.ts";
import { tarball } from "../plugin-host/package/tar.ts";

const read = (path: string) => {
  const archive = tarball([{ path, text: '<cib epoch="7"/>' }]);
  return readCibFile({ readStdin: async () => archive }, "-");
};

test("the archive of a report stands for its CIB, and any other archive is refused", async () => {
  assert.equal((await read("outage/cib.xml")).attributes["epoch"], "7");
  await assert.rejects(read("outage/other.xml"), { code: "not-a-cib" });
});
