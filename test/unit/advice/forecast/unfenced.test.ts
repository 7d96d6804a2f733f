// A node restarts and joins while its fence fails. Nothing is started until it is fenced, and the status and the
// prediction must say so.

import assert from "node:assert/strict";
import { test } from "node:test";
import { nodeProblems } from "../../../../runtime/advice/checks/nodes.ts";
import { statusWithProblems } from "../examined.ts";
import { location, lose, lossOf, SETTLE_MS, service, settledCluster, snapshotOf } from "./fixtures.ts";

test("a member whose fence keeps failing is a critical problem, and blocks every failover", {
  timeout: 120_000,
}, () => {
  const bans = ["n1", "n2", "n4", "n5"].map((node) => location("power", node, "-INFINITY")).join("");
  const resources = service("web") + service("app");
  const constraints = bans + location("web", "n1", 100) + location("app", "n3", 100);
  const cluster = settledCluster({ count: 5, resources, constraints });
  lose(cluster, 3);
  cluster.start(3);
  cluster.view([1, 2, 3, 4, 5]);
  cluster.run(SETTLE_MS);
  assert.deepEqual(cluster.where("app"), []);

  const { cib, standing, fencingHistory } = cluster.node(1).machine;
  const problems = nodeProblems({ ...statusWithProblems(cib, standing), fencingHistory: [...fencingHistory] });
  assert.deepEqual(
    problems.filter(({ node }) => node === "n3").map(({ code, level }) => [code, level]),
    [["fence-failed", 2]],
  );

  const { isSurvived, effects } = lossOf(snapshotOf(cluster), "n1");
  assert.equal(isSurvived, false);
  assert.deepEqual(
    effects.map(({ resource, kind, reasons }) => [resource, kind, reasons[0]?.code]),
    [["web", "down", "not-fenced"]],
  );
  lose(cluster, 1);
  assert.deepEqual(cluster.where("web"), []);
});
