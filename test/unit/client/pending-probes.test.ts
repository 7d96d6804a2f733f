// A plan shown while probes are pending omits the actions that would follow if they found nothing.

import assert from "node:assert/strict";
import { test } from "node:test";
import { planChange, scheduleNow } from "../../../runtime/client/change/plan.ts";
import { Cluster } from "../services/cluster.ts";

const primitive = (id: string) => `<primitive id="${id}" class="ocf" provider="systole" type="dummy"/>`;

test("after a cleanup, --plan shows no restart of what depends on the resource", () => {
  const cluster = new Cluster(
    1,
    `<crm_config><cluster_property_set id="o"><nvpair id="f" name="stonith-enabled" value="false"/></cluster_property_set></crm_config><nodes/>
     <resources><group id="g">${primitive("db")}${primitive("web")}</group></resources><constraints/>`,
  );
  cluster.start(1);
  cluster.view([1]);
  cluster.run(2000);
  cluster.agentMs.set("monitor db", 5000);
  cluster.input(1, { type: "request", request: { id: "r", request: "cleanup", resource: "db", who: "test" } });
  cluster.run(1000);
  const { cib } = cluster.node(1).machine;
  assert.ok(scheduleNow(cib).summary.some(({ verb, subject }) => verb === "Restart" && subject === "web"));
  const data = planChange(cib, cib);
  assert.deepEqual([data.actions, data.alreadyPlanned.map(({ subject }) => subject)], [[], ["db"]]);
  assert.ok(data.probesPending);
});
