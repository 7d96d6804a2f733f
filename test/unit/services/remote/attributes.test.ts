// What becomes of a remote node's transient attributes while it is disconnected with its services running.

import assert from "node:assert/strict";
import { test } from "node:test";
import { maintenanceEdits } from "../../../../runtime/model/edits/cluster.ts";
import { transientAttribute } from "../../../../runtime/services/attributes/edits.ts";
import { configuration, RemoteCluster, SETTLE_MS } from "./remote-cluster.ts";

/**
 * Stops the daemon of r1 in maintenance and starts it again, after a reboot if `boots`. Returns the promotion score
 * that r1 then has.
 */
function scoreAfterReturn(boots: boolean): string | undefined {
  const cluster = new RemoteCluster(configuration()).form();
  const { machine } = cluster.node(1);
  const result = maintenanceEdits(machine.cib, true, "r1");
  const edits = "edits" in result ? result.edits : assert.fail(result.refused);
  cluster.input(1, { type: "change", request: { id: "maintenance", who: "test", why: "test", edits } });
  cluster.tellDaemon({ type: "attribute", name: "master-web", value: "100", dampeningMs: 0 });
  cluster.run(SETTLE_MS);

  cluster.tellDaemon({ type: "shutdown", keepsServices: false });
  cluster.run(SETTLE_MS);
  assert.equal(cluster.owner, undefined);
  cluster.startDaemon({ boots });
  cluster.run(SETTLE_MS);
  assert.notEqual(cluster.owner, undefined);
  return transientAttribute(machine.cib, "r1", "master-web");
}

test("a promotion score outlasts a stop of the daemon in maintenance, but not a reboot", () => {
  assert.deepEqual([scoreAfterReturn(false), scoreAfterReturn(true)], ["100", undefined]);
});
