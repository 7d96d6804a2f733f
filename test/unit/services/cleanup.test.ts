// Tests a coordinator failure between the two steps of a cleanup: clearing the history on the nodes, and in the status.
// The resource must then be probed again, and its old status must not be trusted.
//
// `Cluster` (cluster.ts) runs whole nodes in virtual time, and the test supplies their views. `doubles` lists each
// start of web while it ran on another node.

import assert from "node:assert/strict";
import { test } from "node:test";
import { given } from "../../../runtime/kernel/objects.ts";
import { Cluster } from "./cluster.ts";

const SETTLE_MS = 3000;
const START_MS = 1000;
const OPTIONS = `<crm_config><cluster_property_set id="o"><nvpair id="o-a" name="stonith-action" value="off"/></cluster_property_set></crm_config><nodes/>`;
const WEB = `<primitive id="web" class="ocf" provider="systole" type="dummy"><operations><op id="web-m" name="monitor" interval="10s" timeout="5s"/></operations></primitive>`;
const RESOURCES = `<resources><primitive id="power" class="stonith" type="systole:dummy"/>${WEB}</resources>`;
const ON_N3 = `<constraints><rsc_location id="where" rsc="web" node="n3" score="50"/></constraints>`;

test("a start that ends during a cleanup is not repeated when the coordinator dies", () => {
  const cluster = new Cluster(3, OPTIONS + RESOURCES + ON_N3);
  cluster.agentMs.set("start web", START_MS);
  cluster.start(1, 2, 3);
  cluster.view([1, 2, 3]);
  cluster.run(SETTLE_MS, () => cluster.whenDone({ action: "start", resource: "web", node: "n3" }) !== undefined);
  const path = [{ name: "configuration" }, { name: "constraints" }, { name: "rsc_location", id: "where" }];
  const edits = [{ edit: "set", path, attributes: { node: "n2", score: "500" } }] as const;
  cluster.input(2, { type: "change", request: { id: "c1", who: "test", why: "rather on n2", edits } });
  // Until the start is done and verified; its result is in flight.
  cluster.run(START_MS * 2, () => cluster.node(3).machine.inFlight.length === 0);
  const endedMs = cluster.nowMs;
  assert.deepEqual(cluster.where("web"), ["n3"]);
  assert.match(cluster.xml(2), /node="n2" score="500"/);
  assert.equal(
    cluster.whenEvent({ code: "start-done", resource: "web", node: "n3" }),
    undefined,
    "the coordinator does not know it yet",
  );
  // Let the coordinator n1 tell the nodes to clear their histories, and kill it before it sends anything else.
  let clearsSent = 0;
  cluster.beforeEffect = (id, effect) => {
    if (id !== 1 || effect.type !== "send") return false;
    if (effect.message.type === "history-clear") clearsSent += 1;
    else cluster.kill(1);
    return effect.message.type !== "history-clear";
  };
  cluster.input(1, { type: "request", request: { id: "r1", request: "cleanup", resource: "web", who: "test" } });
  assert.equal(clearsSent, 2, "both others were told to forget");
  assert.equal(cluster.node(1).up, false, "and then nothing was written");
  cluster.run(START_MS);
  cluster.view([2, 3]);
  cluster.run(SETTLE_MS);
  assert.deepEqual(cluster.doubles, []);
  const found = cluster.events.some(({ epochMs, text }) => epochMs > endedMs && /web stops on n3/.test(text));
  assert.ok(found, "it was found where it runs, and moved from there");
  assert.deepEqual(cluster.where("web"), ["n2"]);
});

const DATABASE = `<resources><primitive id="power" class="stonith" type="systole:dummy"/>${WEB}
<clone id="dbs"><meta_attributes id="m"><nvpair id="p" name="promotable" value="true"/><nvpair id="n" name="notify" value="true"/></meta_attributes>
<primitive id="db" class="ocf" provider="systole" type="stateful"/></clone></resources>
<constraints><rsc_location id="primary" rsc="dbs" role="Promoted" node="n2" score="100"/>
<rsc_colocation id="with" rsc="web" with-rsc="dbs" with-rsc-role="Promoted" score="INFINITY"/>
<rsc_order id="after" first="dbs" first-action="promote" then="web" then-action="start"/></constraints>`;

for (const resource of ["db", "dbs", "web", undefined]) {
  test(`a cleanup of ${resource ?? "everything"} finds what runs: no failure, no restart, and no word of either`, () => {
    const cluster = new Cluster(3, OPTIONS + DATABASE);
    cluster.start(1, 2, 3);
    cluster.view([1, 2, 3]);
    cluster.run(SETTLE_MS);
    for (const node of ["n1", "n2", "n3"]) {
      const score = { node, name: "master-db", value: "10", dampeningMs: 0 };
      cluster.input(1, { type: "request", request: { id: node, request: "attribute", who: "test", ...score } });
    }
    cluster.run(SETTLE_MS);
    const before = { actions: cluster.actions.length, events: cluster.events.length, web: cluster.where("web") };
    assert.equal(before.web.length, 1);
    let explained = 0;
    cluster.beforeEffect = (_, { type }) => {
      if (type === "disturbing-plan") explained += 1;
      return false;
    };
    cluster.input(1, {
      type: "request",
      request: { id: "r", request: "cleanup", who: "test", ...given({ resource }) },
    });
    cluster.run(SETTLE_MS);
    const events = cluster.events.slice(before.events);
    assert.ok(events.some(({ code }) => code === "monitor-done"));
    assert.deepEqual(
      events.filter(({ code, text }) => /fail/.test(code) || /failed/.test(text)),
      [],
    );
    // The only transitions are the probes and then the monitors. The starts that would follow if the probes found
    // nothing are not announced.
    const counts = events.flatMap(({ text }) => /^transition \d+: (\d+)/.exec(text)?.[1] ?? []).map(Number);
    const probed = resource === undefined ? 3 : 1;
    assert.ok(
      counts.length > 0 && counts.length <= 2 && Math.max(...counts) <= probed * cluster.nodes.length,
      counts.join(),
    );
    const disturbed = cluster.actions.slice(before.actions).filter(({ action }) => action !== "notify");
    assert.deepEqual([disturbed, explained, cluster.where("web")], [[], 0, before.web]);
  });
}
