// Tests that the permission to leave applies to one incarnation only. The next incarnation may have services running
// that nobody has probed yet.

import assert from "node:assert/strict";
import { test } from "node:test";
import { element } from "../../../../runtime/kernel/cib/element.ts";
import { nodeState } from "../../../../runtime/model/cib/status-section.ts";
import { INCARNATION, isLeaving } from "../../../../runtime/services/controller/status/node-states.ts";
import { StatusWriter } from "../../../../runtime/services/controller/status/status-writer.ts";
import { clusterAction } from "../../../../runtime/services/controller/transition/cluster-actions.ts";

function cibWith(incarnation: number) {
  const state = element("node_state", { id: "1", in_ccm: "true", expected: "member", [INCARNATION]: `${incarnation}` });
  return element("cib", {}, [element("configuration"), element("status", {}, [state])]);
}

test("a permission to leave that was not committed is not written again in the next view", () => {
  const writer = new StatusWriter("status", "coordinator", cibWith(4));
  const action = { id: 1, kind: "cluster", operation: "do_shutdown", operationKey: "stop", attributes: {} } as const;
  clusterAction(action, { id: 1, name: "n1" }, { writer, report: () => undefined });
  assert.ok(isLeaving(nodeState(writer.working, "1")));
  writer.viewChanged(cibWith(5));
  assert.equal(isLeaving(nodeState(writer.working, "1")), false);
});
