// The overview and "Nodes and fencing" on a real cluster, in which a node is lost while its fence device is stopped.

import assert from "node:assert/strict";
import { test } from "node:test";
import { fencingReadiness, links, topology } from "../../../runtime/web/queries/nodes.ts";
import { stopCauses } from "../../../runtime/web/queries/overview.ts";
import { show } from "./browser.ts";
import { startConsole } from "./harness.ts";

test("the console shows why a lost node is not fenced, and the failover after the fix", {
  timeout: 300_000,
}, async (t) => {
  const { demo, client, open } = await startConsole((stop) => t.after(stop));
  const verdicts = async () => (await fencingReadiness.run(client, {})).nodes.map(({ verdict }) => verdict);
  /** For each node: whether it has answered, then the state of its first link to each peer. */
  const heard = async () =>
    (await links.run(client, {})).nodes.map(({ state, hears }) => [
      state,
      ...hears.map(({ links }) => links[0]?.state),
    ]);
  assert.deepEqual(await heard(), Array(3).fill(["answered", "up", "up"]));
  assert.equal((await topology.run(client, {})).rules?.neededVotes, 2);
  assert.deepEqual(await verdicts(), Array(3).fill("ready"));

  await client.resources.stop("power").apply();
  assert.deepEqual(await verdicts(), Array(3).fill("not ready"));
  const { plannedOn, causes } = await stopCauses.run(client, { resource: "power" });
  assert.deepEqual([plannedOn, causes.length > 0], [[], true]);

  const { page, errors } = await open("reader");
  const n2 = page.getByRole("article", { name: "Node n2" });
  await n2.getByText("online").waitFor();
  demo.signal(demo.nodes[1] ?? assert.fail("the demo has three nodes"), "SIGKILL");
  await n2.getByRole("listitem").filter({ hasText: "cache" }).getByText("unclean").waitFor();
  const problem = page.getByRole("region", { name: "Problems" }).getByRole("listitem").first();
  assert.equal(await problem.locator("code").textContent(), "systole resource start power");
  assert.deepEqual((await heard())[1], ["absent"]);

  await page.getByRole("region", { name: "Activity" }).getByText("power is stopped, and no other").first().waitFor();

  const link = page.getByRole("link", { name: "Show the incident" });
  await link.click();
  const { incident } = await client.diagnostics.incident("last");
  assert.deepEqual([incident.state, page.url().endsWith(`incidents/${incident.id}`)], ["open", true]);
  await page.getByRole("heading", { name: incident.title }).first().waitFor();
  await page.goBack();
  await link.waitFor();

  await client.resources.start("power").apply();
  await n2.getByText("offline").waitFor();
  await link.waitFor({ state: "detached" });
  await page
    .getByRole("listitem")
    .filter({ hasText: /^webrunning$/ })
    .waitFor();
  await show(page, "nodes");
  await page.getByRole("region", { name: "Fencing history" }).getByText("done").waitFor();
  assert.deepEqual(errors, []);
});
