// Tests the reasons that lie in the operation history.

import assert from "node:assert/strict";
import { test } from "node:test";
import { md5Hex } from "../../../../../runtime/os/md5.ts";
import { openFailure } from "../../../../../runtime/services/scheduler/explain/reasons/failures.ts";
import { readCluster } from "../../../../../runtime/services/scheduler/read.ts";
import { cibFromLines } from "../../../../golden/scheduler/cib-text.ts";

test("a migration that has left its source and never arrived names its target, not the exit code", () => {
  const cib = cibFromLines(`nodes n1
primitive vm allow-migrate=true
ran vm start n1 0
ran vm migrate_to n1 0 migrate_source=n1 migrate_target=n2
node n2 offline`);
  const [vm] = readCluster(cib, { nowEpochSeconds: 2_000_000, md5Hex }).instances;

  assert.match(openFailure(vm ?? assert.fail())?.text ?? "", /n2$/);
});
