// Nodes of earlier releases do not report their quorum rules. Tests how the client infers the rules of a two-node
// cluster from the text of the problem `two-nodes`.

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { type Connection, connectApi } from "../../../runtime/client/connection.ts";
import { quorumInputOf } from "../../../runtime/client/nodes/departure.ts";
import { service, settledCluster, snapshotOf } from "../advice/forecast/fixtures.ts";
import { FakeNode } from "../cli/fake-node.ts";

/** How the problem `two-nodes` begins at feature level 5. */
const RELEASED = {
  tieBreaker: "With the tie breaker, only the node with the lowest id goes on alone.",
  noFailover: "Nothing fails over between these two nodes: one alone has no quorum",
};

async function rulesOf(t: TestContext, level: { featureLevel?: number }, ...texts: string[]) {
  const node = await FakeNode.start();
  t.after(() => node.stop());
  node.quorumProblems = texts.map((text) => ({ severity: "warning", code: "two-nodes", element: "", path: "", text }));

  const connection = await connectApi(node.socket);
  t.after(() => connection.close());
  const { featureLevel: _level, ...hello } = connection.hello;
  const older: Connection = {
    hello: { ...hello, ...level },
    call: (method, params) => connection.call(method, params),
    subscribe: () => assert.fail(),
    closed: connection.closed,
    close: () => connection.close(),
  };

  const { quorum: _rules, ...report } = snapshotOf(settledCluster({ count: 2, resources: service("web") })).report;
  const rules = (await quorumInputOf(older, report))?.report.quorum;
  return rules && { twoNode: rules.twoNode, autoTieBreaker: rules.autoTieBreaker };
}

test("feature level 5 reveals the rules in its warning", async (t) => {
  const level = { featureLevel: 5 };
  assert.deepEqual(await rulesOf(t, level), { twoNode: true, autoTieBreaker: false });
  assert.deepEqual(await rulesOf(t, level, RELEASED.noFailover), { twoNode: false, autoTieBreaker: false });
  assert.deepEqual(await rulesOf(t, level, RELEASED.tieBreaker), { twoNode: false, autoTieBreaker: true });
});

test("lower levels never warn, so their rules stay unknown", async (t) => {
  assert.equal(await rulesOf(t, {}), undefined);
});
