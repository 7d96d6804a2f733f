// Migrates a replicated Redis with its OCF agent from real Pacemaker and sbd, and back. The command is typed on each
// node.

import assert from "node:assert/strict";
import { test } from "node:test";
import { pairs } from "../../lab/cluster.ts";
import { requires } from "../../lab/requires.ts";
import { ADDRESS, clientOf, VIP } from "./judge.ts";
import { monitor, PACEMAKER, primitive, Site, WATCHDOG_SECONDS } from "./site.ts";

const skip = requires(...PACEMAKER, { sbd: "sbd", "redis-server": "redis-server" });

const SET_UP = `rm -f /var/lib/redis/*
printf '%s\\n' 'bind 0.0.0.0' 'protected-mode no' 'dir /var/lib/redis' 'repl-diskless-sync-delay 0' > /etc/redis/redis.conf`;

const REDIS = primitive("db", "heartbeat:redis", {}, monitor("db", 20, "Promoted") + monitor("db", 10, "Unpromoted"));
const CLONE = `<clone id="db-clone"><meta_attributes id="db-meta">${pairs("db-meta", { promotable: "true", notify: "true" })}</meta_attributes>${REDIS}</clone>`;
const CONSTRAINTS = `<rsc_colocation id="with-primary" rsc="vip" with-rsc="db-clone" with-rsc-role="Promoted" score="INFINITY"/>
<rsc_order id="after-primary" first="db-clone" first-action="promote" then="vip" then-action="start"/>`;

test("a database with watchdog fencing is migrated under a client, and then fails over", { skip }, async (t) => {
  const site = await Site.start(t, { nodes: 3, hasSbd: true, setUp: SET_UP });
  await site.configure({ "stonith-watchdog-timeout": `${2 * WATCHDOG_SECONDS}s` }, CLONE + VIP, CONSTRAINTS);
  const [, primary = ""] = await site.until("n1", "crm_mon -1", /vip\s.*Started (n\d)/);
  await site.until("n1", "crm_mon -1A", /(master-db\s+: [1-9].*){3}/s);
  const client = clientOf(t, site, ["redis-cli", "-h", ADDRESS], "INCR count", /^\d+$/);

  const servers = () => site.everywhere("redis-cli info | grep -E '^(run_id|role):'");
  const before = await servers();
  // Migrates, and asserts that no request has failed, no server has restarted, and each node runs exactly these
  // `daemons`.
  const handOver = async (words: string, daemons: string) => {
    await site.everywhere(`systole migrate ${words} --yes --no-ssh`);

    await client.served();
    assert.equal(client.failed, 0);
    assert.deepEqual(await servers(), before);
    assert.deepEqual(
      await site.everywhere("ps -e -o comm= | grep -xE 'sbd|corosync|pacemakerd' | sort -u | xargs || true"),
      site.names.map(() => daemons),
    );
  };
  const migrate = () => handOver("--detection-timeout 4s", "");

  await t.test("Systole takes the services and the watchdogs from Pacemaker and sbd", migrate);

  await t.test("sbd gets the watchdogs back", async () => {
    await handOver("back", "corosync pacemakerd sbd");
    assert.equal(await site.sh("n1", "crm_attribute --name have-watchdog --query --quiet"), "true");
    assert.doesNotMatch(await site.sh("n1", "crm_mon -1"), /unmanaged|maintenance/);
  });

  await t.test("migrated again, a replica takes over after a power cut", async () => {
    await migrate();
    assert.deepEqual(site.reset, []);
    const { answer: last } = await client.served();
    // Redis replicates asynchronously.
    for (const name of site.names) await site.until(name, `(( $(redis-cli get count) >= ${last} )) && echo has`, /has/);

    await site.powerOff(primary);

    assert.ok(Number((await client.served()).answer) > Number(last));
    assert.deepEqual(site.reset, [primary], "its watchdog was armed, and has expired first");
  });
});
