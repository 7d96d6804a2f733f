// The cleanup of a bundle, on real node machines and virtual time.
//
// `FaultyCluster` has two nodes, on which the agent calls that are listed in `faults` fail.

import assert from "node:assert/strict";
import { test } from "node:test";
import { startEdits } from "../../../runtime/model/edits/resource.ts";
import { clusterStatus } from "../../../runtime/model/status.ts";
import { orThrow } from "../../../runtime/os/errors.ts";
import { FaultyCluster, SETTLE_MS } from "../cli/simulated-node.ts";
import { pairs } from "../model/status/remote-cibs.ts";

const STOPPED = pairs("meta_attributes", "box-meta", { "target-role": "Stopped" });
const BUNDLE = `<bundle id="box">${STOPPED}<podman image="app"/><network ip-range-start="192.0.2.20"/></bundle>`;
const WEB = `<primitive id="web" class="ocf" provider="systole" type="dummy"/>`;

function cleanUp(cluster: FaultyCluster): void {
  const request = { id: `${cluster.nowMs}`, request: "cleanup", resource: "box", who: "test" } as const;
  cluster.input(1, { type: "request", request });
  cluster.run(SETTLE_MS);
}

for (const part of ["box-podman-0", "box-ip-192.0.2.20"]) {
  test(`the cleanup of a bundle ends the bans of ${part}, and a second one restarts nothing`, () => {
    const cluster = new FaultyCluster(BUNDLE + WEB, `<rsc_order id="after" first="box" then="web"/>`);
    cluster.faults.add(`start ${part}`);
    cluster.change({ id: "start", who: "test", why: "test", edits: orThrow(startEdits(cluster.cib, "box")).edits });
    cluster.run(SETTLE_MS);
    assert.deepEqual(cluster.where("web"), []);

    cluster.faults.clear();
    cleanUp(cluster);
    assert.deepEqual(clusterStatus(cluster.cib).failures, []);
    assert.equal(cluster.where("web").length, 1);

    const since = cluster.events.length;
    cleanUp(cluster);
    assert.deepEqual(
      cluster.events.slice(since).filter(({ code }) => code === "stop-done"),
      [],
    );
  });
}
