// Tests restarts and stops of Debian's corosync.service under a real systemd, in a cluster with fencing that comes from
// Pacemaker and returns to it.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { requires } from "../lab/requires.ts";
import { VIP } from "./migration/judge.ts";
import { PACEMAKER, PASSWORD, Site } from "./migration/site.ts";

const POSTINST = "/var/lib/dpkg/info/corosync.postinst";
const skip = requires(...PACEMAKER, { [POSTINST]: "corosync" });

const SWITCH = `<primitive id="switch" class="stonith" type="fence_switch"><instance_attributes id="switch-i">
<nvpair id="switch-hosts" name="pcmk_host_list" value="n1 n2 n3"/><nvpair id="switch-password" name="password" value="${PASSWORD}"/>
</instance_attributes></primitive>`;
const PREFERENCE = '<rsc_location id="prefers-n2" rsc="vip" node="n2" score="50"/>';
/** Prints 1 on the node that has the virtual IP, and 0 elsewhere. */
const HOLDS = "ip address show dev eth0 | grep -c 192.0.2.100/ || true";
/** Runs the last step of an upgrade of the package corosync. policy-rc.d could forbid it to restart the service. */
const UPGRADE = `rm -f /usr/sbin/policy-rc.d; DPKG_MAINTSCRIPT_PACKAGE=corosync DPKG_MAINTSCRIPT_NAME=postinst ${POSTINST} configure 3.0`;

test("a node leaves before Corosync stops, and returns after it", { skip }, async (t) => {
  const site = await Site.start(t, { nodes: 3 });
  await site.configure({ "stonith-enabled": "true" }, SWITCH + VIP, PREFERENCE);
  await site.until("n2", HOLDS, /1/);
  await site.everywhere("systole migrate --transport corosync --set persistTimeoutMs=30000 --yes --no-ssh");

  const show = async (node: string, property: string, unit = "systole") =>
    (await site.sh(node, `systemctl show --value --property=${property} ${unit}`)).trim();
  // All three nodes are members, and none was fenced.
  const assertWhole = async () => {
    await site.until("n1", "systemctl status systole", /3 of 3 nodes, quorum"/);
    await site.sh("n1", "systole cluster wait");
    for (const name of site.names) assert.equal(readFileSync(`${site.cluster.directory}/power/${name}`, "utf8"), "on");
  };

  await t.test("the package's upgrade on a node in standby mode", async () => {
    await site.sh("n1", "systole standby n3 --wait");
    const before = await show("n3", "MainPID", "corosync");

    await site.sh("n3", UPGRADE);

    assert.notEqual(await show("n3", "MainPID", "corosync"), before);
    await assertWhole();
  });

  await t.test("a restart on the node that has the service", async () => {
    const before = await show("n2", "MainPID");

    await site.sh("n2", "systemctl restart corosync");

    await site.until("n2", "systemctl is-active systole", /^active/);
    assert.notEqual(await show("n2", "MainPID"), before);
    await assertWhole();
    await site.until("n2", HOLDS, /1/);
  });

  await t.test("a stop moves the service away, and the next start brings the node back", async () => {
    await site.sh("n2", "systemctl stop corosync");

    assert.deepEqual([await show("n2", "ActiveState"), await show("n2", "Result")], ["inactive", "success"]);
    assert.match(await site.sh("n2", HOLDS), /0/);
    await site.until("n1", HOLDS, /1/);

    await site.sh("n2", "systemctl start corosync");
    await assertWhole();
  });

  await t.test("a node that was stopped or disabled stays down", async () => {
    const assertDown = async () =>
      assert.deepEqual([await show("n2", "Job"), await show("n2", "ActiveState")], ["", "inactive"]);

    await site.sh("n2", "systemctl stop systole; systemctl restart corosync");
    await assertDown();
    await site.sh("n2", "systemctl start systole");
    await assertWhole();

    await site.sh("n2", "systemctl stop corosync; systemctl disable systole; systemctl start corosync");
    await assertDown();
    await site.sh("n2", "systemctl enable --now systole");
    await assertWhole();
  });

  await t.test("after a return to Pacemaker, a migration to udp stops Corosync, and the nodes ignore it", async () => {
    await site.everywhere("systole migrate back --yes --no-ssh");
    await site.everywhere("systole migrate --set persistTimeoutMs=30000 --yes --no-ssh");
    await site.everywhere("! pidof corosync");
    const before = await show("n2", "MainPID");

    await site.sh("n2", "systemctl start corosync; systemctl restart corosync; systemctl stop corosync");

    assert.equal(await show("n2", "MainPID"), before);
    await assertWhole();
  });
});
