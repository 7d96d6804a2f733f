// A node of a pair dies for good in the middle of a handover with real Pacemaker, and the other goes on without it.
//
// `interrupt` runs a command, and kills it as soon as it prints a matching line.

import assert from "node:assert/strict";
import { test } from "node:test";
import { requires } from "../../lab/requires.ts";
import type { Scope } from "../../scope.ts";
import { assertUndisturbed, interrupt, WEB_SET_UP, WEB_STACK, webClient } from "./judge.ts";
import { PACEMAKER, Site } from "./site.ts";

const skip = requires(...PACEMAKER, { nginx: "nginx-light" });

const MIGRATE = "systole migrate --unfenced --stateless vip,web --yes --no-ssh";
const BACK = "systole migrate back --yes --no-ssh";

async function startPair(scope: Scope): Promise<Site> {
  const site = await Site.start(scope, { nodes: 2, isPlain: true, setUp: WEB_SET_UP });
  const onSecond = `<rsc_location id="prefers-n2" rsc="site" node="n2" score="50"/>`;
  await site.configure({ "stonith-enabled": "false", "no-quorum-policy": "ignore" }, WEB_STACK, onSecond);
  await site.until("n2", "crm_mon -1", /web\s.*Started n2/);
  return site;
}

test("the survivor finishes a migration, and then returns to Pacemaker", { skip }, async (t) => {
  const site = await startPair(t);
  const client = webClient(t, site);
  await Promise.all(site.names.map((name) => interrupt(site, name, MIGRATE, /^Stopping/)));
  const early = await site.attempt("n2", `${MIGRATE} --without n1 --json`);
  assert.equal(JSON.parse(early.out).error.code, "migration-blocked");

  await site.powerOff("n1");
  await site.until("n2", "systole status --json || true", /"primary": ?false/);
  await site.until("n2", "crm_node --partition || echo n2", /^n2\s*$/);
  await site.sh("n2", "systole fence confirm n1 --yes && systole cib recover --accept-loss");
  assert.equal(JSON.parse(await site.sh("n2", `${MIGRATE} --without n1 --json`)).maintenance, false);
  await assertUndisturbed(client);

  assert.equal(JSON.parse(await site.sh("n2", `${BACK} --without n1 --json`)).maintenance, false);
  assert.match(await site.sh("n2", "crm_mon -1"), /web\s.*Started n2$/m);
  await assertUndisturbed(client);
});
