// The thread that assesses the readiness of a large cluster.

import assert from "node:assert/strict";
import { test } from "node:test";
import { assessInThread } from "../../../runtime/api/readiness/compute.ts";
import { assessPaced } from "../../../runtime/api/readiness/paced.ts";
import { observedSnapshot, service, settledCluster } from "../../unit/client/what-if/fixtures.ts";

test("the thread of a large cluster gives the same result, and can be aborted", { timeout: 120_000 }, async () => {
  const snapshot = observedSnapshot(settledCluster({ resources: service("web") }));
  assert.deepEqual(await assessInThread(snapshot, new AbortController().signal), await assessPaced(snapshot));

  const round = new AbortController();
  const aborted = assessInThread(snapshot, round.signal);
  round.abort();
  await assert.rejects(aborted, { name: "AbortError" });
});
