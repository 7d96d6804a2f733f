// Follows docs/operate/patch.md on three machines that reboot, while clients use PostgreSQL and nginx.

import assert from "node:assert/strict";
import { chmodSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { listIncidents } from "../../runtime/client/diagnostics/incidents.ts";
import { eventually } from "../eventually.ts";
import { requires } from "../lab/requires.ts";
import { SITE, Site } from "../lab/site.ts";
import { startClients } from "../lab/site-clients.ts";
import { buildThreeNodeSite } from "../lab/three-node-site.ts";
import { Walkthrough } from "../lab/walkthrough.ts";
import { promotedOn } from "./replicated.ts";

const skip = requires(...SITE);

/** Fails unless its node is drained, and both services answer from the others. */
const IS_DRAINED = `test -z "$(pgrep -x 'postgres|nginx')"; curl -fsSo /dev/null 192.0.2.11; pg_isready -h 192.0.2.10`;

/**
 * Adds an alert agent. Returns a function that reads the alerts so far, except those that announce the end of a
 * problem.
 */
async function addPager({ cluster, sh }: Site): Promise<() => string> {
  const file = join(cluster.directory, "pages");
  writeFileSync(file, "");
  chmodSync(file, 0o666);
  const line = "$CRM_alert_node $CRM_alert_rsc $CRM_alert_desc $CRM_alert_text";
  cluster.addProgram("page", `[ "$CRM_alert_at_risk" = false ] || echo "${line}" >> ${file}`);

  for (const { name } of cluster.nodes) await sh(name, `cp ${cluster.directory}/bin/page /usr/local/bin/`);
  await sh("n1", "systole alert add pager /usr/local/bin/page --failures-only");
  return () => readFileSync(file, "utf8");
}

/** Makes `apt-get upgrade` run the script. Returns a function that lists the machines on which it has run. */
function setUpgrade({ cluster }: Site, script: string): () => string[] {
  const file = join(cluster.directory, "upgraded");
  writeFileSync(file, "");
  cluster.addProgram("apt-get", `set -e; case "$*" in *upgrade) hostname >> ${file}; ${script};; esac`);
  return () => readFileSync(file, "utf8").trim().split("\n");
}

/** The upgrade fails on the first node, which need not be the page's n2. */
async function failAndRepair(site: Site, page: Walkthrough, alerts: () => string): Promise<void> {
  const upgraded = setUpgrade(site, "exit 100");
  await page.follow("patch", async (machine, script) => {
    const { code, out, err } = await site.attempt(machine, script);
    assert.equal(code, 1, out + err);
    return out;
  });
  const [failed = "", ...others] = upgraded();
  assert.deepEqual(others, []);

  await page.follow("halt");
  await eventually(() => alerts().includes("systole patch --abort"), "the alert", { state: alerts });
  await page.follow("repair", (_, script) => site.sh(failed, script.replace("n2", failed)));
}

test("a failed patch halts and alerts; resumed, it causes no lost write, incident or alert", { skip }, async (t) => {
  const site = await Site.create(t, 3);
  const { cluster } = site;
  await buildThreeNodeSite(site);
  const primary = await promotedOn(cluster, cluster.node("n1"), 3);
  const clients = await startClients(t, cluster);
  const page = new Walkthrough(site.cluster, "docs/operate/patch.md", site.sh);
  await page.follow("check");

  const alerts = await addPager(site);
  const incidents = async () => (await listIncidents(cluster.client(primary))).incidents.map(({ id }) => id);
  const earlierIncidents = await incidents();
  await failAndRepair(site, page, alerts);

  const earlierAlerts = alerts();
  const upgraded = setUpgrade(site, IS_DRAINED);
  await page.follow("resume");
  await cluster.until("the last turn ends", () => {
    const statuses = cluster.nodes.map((node) => cluster.status(node));
    return statuses.every((status) => status !== undefined && status.patch === undefined) || undefined;
  });
  await page.follow("done");
  page.assertFinished();

  await clients.assertStored(await clients.served());
  await clients.stop();
  // The primary's node is upgraded last.
  assert.deepEqual(upgraded().slice(2), [primary.name]);
  assert.deepEqual(cluster.status(primary)?.leftBehind, []);
  assert.deepEqual(await incidents(), earlierIncidents);
  assert.equal(alerts(), earlierAlerts);

  // An upgrade restarts Systole, and starts the stock services.
  const upgrade = "nginx; pg_ctlcluster --skip-systemctl-redirect 15 main start";
  await site.sh(primary.name, `systole patch -- sh -ec 'systemctl restart systole; systole cluster wait; ${upgrade}'`);

  // The next one breaks nginx, so the node must not return.
  const broken = await site.attempt(primary.name, "systole patch --json -- rm /etc/nginx/mime.types");
  assert.match(broken.out, /"code":"patch-failed".*mime\.types/);
  assert.ok(cluster.status(primary)?.nodes.find(({ local }) => local)?.standby);
  await eventually(() => /halted.*mime\.types/.test(alerts()), "the alert", { state: alerts });
  assert.deepEqual(site.fenced, []);
});
