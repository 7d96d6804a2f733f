// A restart of the daemon while its link breaks.
//
// `RemoteCluster` (remote-cluster.ts) has the members n1 to n3, and the remote node r1, whose node id is 4. The owner
// of r1 is the member that holds its connection.

import assert from "node:assert/strict";
import { test } from "node:test";
import { configuration, RemoteCluster, SETTLE_MS } from "./remote-cluster.ts";

test("a restart whose announcement is lost is announced again, and does not count as a crash", () => {
  const cluster = new RemoteCluster(configuration()).form();
  cluster.tellDaemon({ type: "shutdown", keepsServices: true });
  cluster.breakLinks();
  cluster.run(SETTLE_MS, () => cluster.node(4).exit !== undefined);
  assert.equal(cluster.node(4).exit?.code, 0);

  cluster.startDaemon();
  cluster.run(SETTLE_MS);
  assert.deepEqual(cluster.where("web"), ["r1"]);
  assert.equal(cluster.count({ action: "power-off" }), 0);
});
