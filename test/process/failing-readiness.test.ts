// A standby loses the attribute that a location rule requires, as when its uplink fails: after a minute, monitoring
// is told. The same verdict pages nobody while the node is in standby mode.

import assert from "node:assert/strict";
import { test } from "node:test";
import { ROLLOUT_MS } from "../../runtime/advice/forecast/assessment/confirmations.ts";
import { readStatus } from "../../runtime/client/read-status.ts";
import { eventually } from "../eventually.ts";
import { Cluster, configuration } from "../lab/cluster.ts";

const CONSTRAINTS = `<rsc_location id="prefer" rsc="app" node="n1" score="100"/>
<rsc_location id="connected" rsc="app"><rule id="rule" score="-INFINITY">
  <expression id="cut-off" attribute="uplink" operation="eq" value="0"/>
</rule></rsc_location>
<rsc_location id="never" rsc="app" node="n3" score="-INFINITY"/>`;

test("a failover that would fail for a minute is a warning and an alert, unless that is planned", async (t) => {
  const cluster = await Cluster.create(t);
  const n1 = cluster.node("n1");
  await cluster.startAll();
  await cluster.give(n1, configuration(cluster, { constraints: CONSTRAINTS }));
  await cluster.runs(n1, "app", (on) => on === "n1");

  const run = async (...words: string[]) => assert.equal((await cluster.systole(n1, ...words)).code, 0);
  /** The number of warnings of `status --check`. */
  const warnings = async (): Promise<number> => {
    const { level, texts } = JSON.parse((await cluster.systole(n1, "status", "--check", "--json")).out);
    assert.ok(level <= 1, texts);
    return level === 0 ? 0 : texts.length;
  };
  /** Waits for the verdict, with the codes of the problems that are not yet confirmed, and of the confirmed ones. */
  const shows = (verdict: string, unconfirmed: readonly string[], faults: readonly string[]) =>
    eventually(async () => {
      const { readiness = assert.fail() } = await readStatus(cluster.client(n1));
      const codes = [readiness.unconfirmed ?? [], readiness.faults].map((some) => some.map(({ code }) => code));
      assert.deepEqual([readiness.verdict, ...codes], [verdict, unconfirmed, faults]);
      return true;
    }, `the verdict is ${verdict}`);

  await run("what-if");
  await shows("survives", [], []);
  // The machine may deny the nodes their priority.
  const ofMachine = await warnings();

  const beginMs = performance.now();
  await run("attribute", "set", "n2", "uplink", "0", "--transient");
  await shows("fails", ["failover-fails"], []);
  assert.equal(await warnings(), ofMachine);

  await cluster.event("the fault is announced", 0, { code: "failover-at-risk" });
  assert.ok(performance.now() - beginMs >= ROLLOUT_MS);
  await shows("fails", [], ["failover-fails"]);
  assert.equal(await warnings(), ofMachine + 1);

  await run("attribute", "set", "n2", "uplink", "1", "--transient");
  await cluster.event("its end is announced", 0, { code: "failover-risk-ended" });
  assert.equal(await warnings(), ofMachine);

  await run("standby", "n2");
  await shows("fails", [], []);
  assert.equal(await warnings(), ofMachine + 1);
});
