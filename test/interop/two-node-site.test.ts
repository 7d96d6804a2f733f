// Follows docs/start/two-node-site.md from blank machines, while clients use the database and the website.

import assert from "node:assert/strict";
import { test } from "node:test";
import { assertHealthy } from "../lab/recipes.ts";
import { requires } from "../lab/requires.ts";
import { SITE, Site } from "../lab/site.ts";
import { startClients } from "../lab/site-clients.ts";
import { Walkthrough } from "../lab/walkthrough.ts";
import { promotedOn } from "./replicated.ts";

const skip = requires(...SITE);

test("a two-node site loses no write in its drills, a power cut and the return", { skip }, async (t) => {
  const site = await Site.create(t, 2);
  const { cluster } = site;
  const page = new Walkthrough(site.cluster, "docs/start/two-node-site.md", site.sh);
  const primary = async () => (await promotedOn(cluster, cluster.node("n2"), 2)).name;

  await page.follow("cluster");
  await page.follow("fence test");
  assert.deepEqual(site.fenced, ["n2", "n1"]);

  await page.follow("services");
  await primary();
  await assertHealthy((script) => site.attempt("n1", script));
  const clients = await startClients(t, cluster);
  assert.deepEqual(await page.follow("drill"), ["Served by n1"]);
  assert.equal(await primary(), "n1");
  await clients.served();

  site.unplugged.add("n1");
  await cluster.ended(cluster.node("n1"));
  assert.equal((await page.follow("power cut"))[0], "Served by n2");
  await clients.assertStored(await clients.served());

  site.unplugged.delete("n1");
  await page.follow("return");
  assert.equal(await primary(), "n2");
  assert.equal(await cluster.runs(cluster.node("n2"), "web-ip"), "n2");

  await page.follow("switchover");
  assert.equal(await primary(), "n1");
  await clients.assertStored(await clients.served());
  assert.deepEqual(site.fenced, ["n2", "n1", "n1"]);
  page.assertFinished();
});
