// The reasons on the page of a resource that has failed, and that the cluster does not recover.

import assert from "node:assert/strict";
import { test } from "node:test";
import { placementOf } from "../../../runtime/client/resources/inspect.ts";
import { clusterStatus } from "../../../runtime/model/status.ts";
import { location, SETTLE_MS, service, settledCluster } from "../advice/forecast/fixtures.ts";
import { EPOCH_MS } from "../services/cluster.ts";

test("a failed resource is not said to run", { timeout: 120_000 }, () => {
  const monitor = '<operations><op id="web-monitor" name="monitor" interval="2s" on-fail="block"/></operations>';
  const cluster = settledCluster({ resources: service("web", {}, monitor), constraints: location("web", "n1", 100) });
  const statement = (): string => {
    const { cib, standing } = cluster.node(1).machine;
    const status = { ...clusterStatus(cib, standing), epochMs: EPOCH_MS + cluster.nowMs };
    return placementOf({ cib, status }, "web").lines[0]?.text ?? "";
  };
  assert.match(statement(), /^web runs on n1/);
  cluster.node(1).services.delete("web");
  cluster.run(SETTLE_MS);
  assert.match(statement(), /^web has failed/);
});
