// Tests that a move or an update has the standby node check the service first, and warns if it could not start there.

import assert from "node:assert/strict";
import { test } from "node:test";
import { checkup } from "../../runtime/client/diagnostics/doctor.ts";
import { eventually } from "../eventually.ts";
import { recipeCluster } from "../lab/recipes.ts";
import { requires } from "../lab/requires.ts";

const skip = requires("namespaces", "overlays", { nginx: "nginx-light" });
const SITE = "/etc/nginx/conf.d/site.conf";

test("a move warns of an edit that was made on its target a moment ago", { skip }, async (t) => {
  const cluster = await recipeCluster(t, 2, { quorum: { twoNode: true } });
  const [first, second] = [cluster.node("n1"), cluster.node("n2")];
  await cluster.sh(first, "systole resource create web nginx --wait && systole resource move web n1 --wait");
  const client = cluster.client(first);
  await eventually(async () => (await checkup(client)).readiness?.evidence?.compared.includes("web"), "files match");

  await cluster.sh(second, `echo 'mistyped on;' > ${SITE}`);
  const plan = await cluster.sh(first, "systole resource move web n2 --plan 2>&1");
  assert.match(plan, /mistyped/);
  assert.doesNotMatch(plan, /estimate/);

  await cluster.sh(second, `echo 'bogus on;' > ${SITE}`);
  assert.match(await cluster.sh(first, "systole resource move web n2 --no-wait 2>&1"), /^Warning: .*bogus/m);
});

test("an update warns of a mistyped device, and not of a new address", { skip }, async (t) => {
  const cluster = await recipeCluster(t, 2, { quorum: { twoNode: true } });
  const systole = (line: string) => cluster.sh(cluster.node("n1"), `systole ${line} 2>&1`);
  await systole("resource create ip ip-address --param address=192.0.2.10/24 --param device=eth0 --wait");
  await checkup(cluster.client(cluster.node("n1")));

  assert.doesNotMatch(await systole("resource update ip --param address=192.0.2.11/24 --plan"), /^Warning/m);
  assert.doesNotMatch(await systole("resource update ip --param device=eht0 --plan"), /estimate/);
  for (const flag of ["--plan", "--yes"])
    assert.match(await systole(`resource update ip --param device=eht0 ${flag}`), /^Warning: .*eht0/m);
});
