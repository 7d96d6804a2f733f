// Tests that a typo in the configuration of a running PostgreSQL or nginx is reported before a restart fails because of
// it.

import assert from "node:assert/strict";
import { test } from "node:test";
import { checkup } from "../../runtime/client/diagnostics/doctor.ts";
import { whatIf } from "../../runtime/client/diagnostics/what-if.ts";
import { planDrill } from "../../runtime/client/drill/drill.ts";
import { restartResources } from "../../runtime/client/resources/control.ts";
import { moveResource } from "../../runtime/client/resources/move.ts";
import { eventually } from "../eventually.ts";
import { followRecipe, recipeCluster } from "../lab/recipes.ts";
import { requires } from "../lab/requires.ts";
import { operatorOf } from "./drill-operator.ts";
import { promotedOn } from "./replicated.ts";

const skip = requires("namespaces", "overlays", {
  pg_ctlcluster: "postgresql",
  nginx: "nginx-light",
  nft: "nftables",
});
const ETC = "/etc/postgresql/15/main";

test("an instance that would not start again is a fault, and can still be promoted", { skip }, async (t) => {
  const cluster = await recipeCluster(t);
  const [first, second] = [cluster.node("n1"), cluster.node("n2")];
  const client = cluster.client(first);
  const { session, sh } = operatorOf(cluster);
  await followRecipe(cluster, "docs/reference/agents/postgresql.md");
  await sh("systole resource create web nginx --clone --wait");
  await promotedOn(cluster, second, 3);
  await eventually(async () => (await planDrill(session, "db")).plan.skipped.length === 0, "both replicas are ready");

  const untilFaults = (nodes: string) =>
    eventually(async () => {
      const faults = (await checkup(client)).readiness?.faults.filter(({ code }) => code === "restart");
      return faults?.map(({ node }) => node).join() === nodes;
    }, `the faults are on ${nodes}`);
  await sh(`echo 'shared_bufers = 1GB' >> ${ETC}/conf.d/systole.conf`);
  await cluster.sh(second, `echo 'hots all all all trust' >> ${ETC}/pg_hba.conf`);
  await cluster.sh(cluster.node("n3"), "echo 'proxy_pas x;' >> /etc/nginx/nginx.conf");
  await untilFaults("n1,n2,n3");

  assert.equal((await whatIf(client)).verdict, "survives");
  for (const command of ["drill db --yes", "patch -- true"]) {
    const result = await cluster.attempt(first, `systole ${command} 2>&1`);
    assert.notEqual(result.code, 0, command);
    assert.match(result.out, /shared_bufers/, command);
  }
  await assert.rejects(async () => (await restartResources(session, "web")).apply(), { code: "unstartable" });

  await cluster.sh(cluster.node("n3"), "sed -i /proxy_pas/d /etc/nginx/nginx.conf");
  await (await restartResources(session, "web")).draft();
  await untilFaults("n1,n2");

  // The promotion must not wait for this timeout.
  await sh("systole resource update db --op demote timeout=1h");
  const move = moveResource(session, "db-clone", { to: "n2", promoted: true });
  assert.match((await move.preview()).warnings.join(), /shared_bufers/);
  await move.apply();
  const write =
    "psql 'host=192.0.2.10 user=postgres password=my-password connect_timeout=2' -c 'SELECT txid_current()'";
  const isServed = async () => (await cluster.attempt(second, `ip address | grep 192.0.2.10/ && ${write}`)).code === 0;
  await eventually(isServed, "n2 serves as the primary");
  assert.ok(!cluster.watch.events.some(({ code }) => code === "stop-failed" || code === "fenced"));
});
