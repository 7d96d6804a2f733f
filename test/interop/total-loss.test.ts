// Follows docs/operate/total-loss.md for the site of docs/start/two-node-site.md, which also has the plugin of the
// tutorial.

import assert from "node:assert/strict";
import { test } from "node:test";
import { readPage } from "../docs/pages.ts";
import { requires } from "../lab/requires.ts";
import { SITE, Site } from "../lab/site.ts";
import { startClients } from "../lab/site-clients.ts";
import { Walkthrough } from "../lab/walkthrough.ts";

const skip = requires(...SITE, { memcached: "memcached" });

async function buildSite(site: Site): Promise<void> {
  const page = new Walkthrough(site.cluster, "docs/start/two-node-site.md", site.sh);
  await page.follow("cluster");
  await page.follow("services");

  const cache = readPage("docs/start/tutorial.md").blocks.find(({ text }) => text.includes("systole plugin add"));
  assert.ok(cache);
  await site.sh("n1", cache.text.replace("--group web", "--clone"));
}

test("the off-site backup brings back the key, a secret, a plugin, the website and the data", { skip }, async (t) => {
  const site = await Site.create(t, 2);
  await buildSite(site);
  const page = new Walkthrough(site.cluster, "docs/operate/total-loss.md", site.sh);
  const clients = await startClients(t, site.cluster);
  const keyDigest = () => site.sh("n2", "sha256sum /etc/systole/cluster.key");

  const [writes, digest] = [await clients.served(), await keyDigest()];
  await page.follow("backup");

  await site.replaceMachines();
  for (const { name } of site.cluster.nodes) await site.sh(name, "test ! -e /etc/systole -a ! -e /var/lib/systole");
  await page.follow("restore");

  await clients.served();
  await clients.assertStored(writes);
  assert.equal(await keyDigest(), digest);
  assert.match(await site.sh("n2", "printf 'version\\r\\nquit\\r\\n' | curl -s telnet://127.0.0.1:11211"), /^VERSION /);
  assert.deepEqual(site.fenced, []);

  await page.follow("next backup");
  assert.equal(await site.sh("n1", "ls -d /mnt/offsite/shop-* | wc -l"), "2");
  page.assertFinished();
});
