// Migrates two nodes without fencing, as most guides set them up, from real Pacemaker. Its daemons have no systemd
// units.
//
// `interrupt` runs a command, and kills it as soon as it prints a matching line.

import assert from "node:assert/strict";
import { test } from "node:test";
import { requires } from "../../lab/requires.ts";
import { assertUndisturbed, interrupt, WEB_SET_UP, WEB_STACK, webClient } from "./judge.ts";
import { PACEMAKER, Site } from "./site.ts";

const skip = requires(...PACEMAKER, { nginx: "nginx-light" });

const MIGRATE = "systole migrate --unfenced --stateless vip,web --yes --no-ssh";
/** The site is on n1 only because of a transient attribute. */
const CONSTRAINTS = `<rsc_location id="prefers-n2" rsc="site" node="n2" score="50"/>
<rsc_location id="by-weight" rsc="site"><rule id="weighted" score-attribute="weight"><expression id="has-weight" attribute="weight" operation="defined"/></rule></rsc_location>`;

test("an unfenced pair is migrated under a client, and then fails over", { skip }, async (t) => {
  const site = await Site.start(t, { nodes: 2, isPlain: true, setUp: WEB_SET_UP });
  await site.sh("n1", "attrd_updater --name weight --update 100");
  await site.configure({ "stonith-enabled": "false", "no-quorum-policy": "ignore" }, WEB_STACK, CONSTRAINTS);
  await site.until("n1", "crm_mon -1", /web\s.*Started n1/);
  const client = webClient(t, site);

  await t.test("the operator has to choose how it fails over", async () => {
    const { out } = await site.attempt("n1", "systole migrate --yes --no-ssh --json");
    const check = await site.sh("n1", "systole migrate check --unfenced --stateless vip,web --json");

    assert.equal(JSON.parse(out).error.code, "migration-blocked");
    assert.equal(JSON.parse(check).mode, "unfenced");
  });

  await t.test("it returns from a migration that was killed when Pacemaker had stopped", async () => {
    await Promise.all(site.names.map((name) => interrupt(site, name, MIGRATE, /^Carrying/)));
    await site.everywhere("! pidof pacemakerd");

    await site.everywhere("systole migrate back --yes --no-ssh");

    assert.match(await site.sh("n1", "crm_mon -1"), /web\s.*Started n1$/m);
    await site.everywhere("test ! -e /etc/systole/node.json && ! systole status");
    await assertUndisturbed(client);
  });

  await t.test("a node that reboots in the middle resumes", async () => {
    await Promise.all([interrupt(site, "n1", MIGRATE, /^Carrying/), interrupt(site, "n2", MIGRATE, /^Carrying/)]);
    await site.powerOff("n2");
    await site.boot("n2");

    await site.everywhere(MIGRATE);

    await assertUndisturbed(client);
  });

  await t.test("after a power cut, the other node serves", async () => {
    await site.everywhere("! pidof pacemakerd corosync");
    await site.powerOff("n1");

    assert.match((await client.served()).answer, /^n2 /);
  });
});
