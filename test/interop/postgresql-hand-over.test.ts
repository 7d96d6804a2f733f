// PostgreSQL in the hands of its administrator: a maintenance with a lifetime, and a primary without the cluster.

import assert from "node:assert/strict";
import { test } from "node:test";
import { assertHealthy, followRecipe, recipeCluster } from "../lab/recipes.ts";
import { requires } from "../lab/requires.ts";
import { Walkthrough } from "../lab/walkthrough.ts";
import { promotedOn } from "./replicated.ts";

const skip = requires("namespaces", "overlays", { pg_ctlcluster: "postgresql" });
const SERVER = "pg_ctlcluster --skip-systemctl-redirect 15 main";

test("an administrator takes PostgreSQL over", { skip }, async (t) => {
  const cluster = await recipeCluster(t);
  const one = cluster.node("n1");
  await followRecipe(cluster, "docs/reference/agents/postgresql.md");
  const primary = await promotedOn(cluster, one, 3);
  await assertHealthy((script) => cluster.attempt(one, script));

  const runUntilEvent = async (script: string, code: "lifetime-ended" | "failover-at-risk") => {
    const since = cluster.watch.events.length;
    await cluster.sh(primary, script);
    await cluster.event(code, since, { code });
  };

  await t.test("a maintenance in which nothing has changed ends", async () => {
    await runUntilEvent("systole maintenance on --lifetime 3s", "lifetime-ended");
    await assertHealthy((script) => cluster.attempt(one, script));
  });

  await t.test("the probe of a primary that is stopped for the work costs it no promotion score", async () => {
    const score = () => cluster.sh(one, `systole attribute get ${primary.name} master-db`);
    await cluster.sh(primary, "systole maintenance on --wait");
    const before = await score();

    const stop = "runuser -u postgres -- /usr/lib/postgresql/15/bin/pg_ctl stop -D /var/lib/postgresql/15/main";
    await runUntilEvent(`${stop}; systole maintenance on --lifetime 1s`, "failover-at-risk");
    assert.equal(await score(), before);
  });

  await t.test("after the recipe of docs/operate/uninstall.md, the primary commits alone", async () => {
    for (const node of cluster.nodes) await cluster.attempt(node, `${SERVER} stop`);
    await cluster.sh(primary, `${SERVER} start`);
    await new Walkthrough(cluster, "docs/operate/uninstall.md", (_, script) => cluster.sh(primary, script)).follow(
      "alone",
    );

    const sql = "CREATE TABLE alone (); SELECT count(*) FROM pg_replication_slots";
    assert.equal((await cluster.sh(primary, `timeout 30 runuser -u postgres -- psql -XAtq -c '${sql}'`)).trim(), "0");
  });
});
