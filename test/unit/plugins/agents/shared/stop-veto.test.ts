// Which planned stops leave a primary, n1, with too few replicas.

import assert from "node:assert/strict";
import { test } from "node:test";
import { missingReplicas } from "../../../../../plugins/agents/shared/replication/stop-veto.ts";

/**
 * What is stopped, the setup, and how many replicas are then missing. By default one is needed, and all are caught up.
 */
const CASES = [
  ["the only standby", { stopping: "n2", replicas: "n2" }, 1],
  ["one of two standbys", { stopping: "n2", replicas: "n2 n3" }, 0],
  ["both standbys", { stopping: "n2 n3", replicas: "n2 n3" }, 1],
  ["one of two standbys that are both needed", { stopping: "n2", replicas: "n2 n3", needed: 2 }, 1],
  ["a standby beside a silent one", { stopping: "n2", replicas: "n2 n3", caughtUp: "n2" }, 1],
  ["the silent one", { stopping: "n3", replicas: "n2 n3", caughtUp: "n2" }, 0],
  ["a standby that is not connected, while commits wait", { stopping: "n2", replicas: "" }, 0],
  ["the primary of two nodes", { stopping: "n1", replicas: "n2" }, 1],
  ["the primary of three nodes", { stopping: "n1", replicas: "n2 n3" }, 0],
  ["the only asynchronous replica", { stopping: "n2", replicas: "n2", needed: 0 }, 0],
] as const;

const nodes = (text: string): string[] => text.split(" ").filter(Boolean);

for (const [what, setup, missing] of CASES) {
  test(`after the stop of ${what}, ${missing} are missing`, () => {
    const { stopping, replicas, needed, caughtUp } = { needed: 1, caughtUp: setup.replicas, ...setup };
    const quorum = { needed, replicas: nodes(replicas) };
    assert.equal(missingReplicas("n1", nodes(stopping), quorum, { caughtUp: nodes(caughtUp) }), missing);
  });
}
