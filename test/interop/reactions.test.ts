// Tests that real nodes react to events, crash loops and lost carriers. The monitors run once an hour, so only an event
// can have triggered one.

import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { LOSS_DELAY_MS } from "../../runtime/node/carriers.ts";
import { eventually } from "../eventually.ts";
import { recipeCluster } from "../lab/recipes.ts";
import { requires } from "../lab/requires.ts";

const skip = requires("namespaces", { ping: "iputils-ping" });

test("a node reacts to events", { skip }, async (t) => {
  const cluster = await recipeCluster(t, 2);
  const [one, two] = cluster.nodes;
  assert.ok(one && two && cluster.networks);
  const { networks } = cluster;
  const systole = (line: string) => cluster.sh(one, `systole ${line}`);
  // Use JSON, because the plain line has only the first problems.
  const status = async () => await systole("status --check --json || true");
  const restarts = async (resource: string, fault: () => Promise<unknown>) => {
    const since = cluster.watch.events.length;
    await fault();
    await cluster.event(`${resource} starts`, since, { code: "start-done", resource });
  };

  await t.test("a daemon that exits is restarted, and a crash loop moves it but keeps the last node", async () => {
    const [program, pidFile] = [join(cluster.directory, "app"), join(cluster.directory, "app.pid")];
    writeFileSync(program, `#!/bin/sh\necho $$ > ${pidFile}\nexec sleep infinity\n`, { mode: 0o755 });
    const crash = () =>
      restarts("app", async () => {
        const pid = await eventually(() => Number(readFileSync(pidFile, "utf8")), "the pid");
        writeFileSync(pidFile, "");
        await cluster.sh(cluster.node(await cluster.runs(one, "app")), `kill -KILL ${pid}`);
      });
    await systole(`resource create app process --param program=${program} --monitor 1h --on n1,n2`);

    // The fifth crash in a row makes a crash loop.
    for (let count = 0; count < 4; count += 1) await crash();
    assert.equal(await cluster.runs(one, "app"), "n1");
    await crash();
    await cluster.runs(one, "app", (on) => on === "n2");

    await systole("standby n2 --yes");
    await cluster.runs(one, "app", (on) => on === "n1");
    await crash();
    await cluster.runs(one, "app", (on) => on === "n1");
    await systole("online n2");
    await systole("resource delete app --yes");
  });

  await t.test("a mount that disappears is mounted again", async () => {
    await systole(
      "resource create scratch filesystem --param device=tmpfs --param type=tmpfs --param directory=/run/scratch --monitor 1h --on n1",
    );
    await restarts("scratch", () => cluster.sh(one, "umount /run/scratch"));
    await systole("resource delete scratch --yes");
  });

  await t.test("an address finds its interface, and is added again when it is removed", async () => {
    await systole("resource create vip ip-address --param address=192.0.2.10/24 --monitor 1h");
    const holder = cluster.node(await cluster.runs(one, "vip"));
    await restarts("vip", () => cluster.sh(holder, "ip address del 192.0.2.10/24 dev eth0"));
  });

  await t.test("a rebooting switch stops nothing, and a pulled cable moves a new address but no old one", async () => {
    const holder = cluster.node(await cluster.runs(one, "vip"));
    const other = holder === one ? two : one;
    await systole(
      "resource create old ip-address --param address=192.0.2.11/24 --meta follow-carrier=false --monitor 1h",
    );
    await systole(`resource move old ${holder.name}`);

    const since = cluster.watch.events.length;
    for (const { id } of [other, holder]) networks.cable(id, "service", false);
    await eventually(async () => /has no carrier/.test(await status()), "the warning");
    await sleep(3 * LOSS_DELAY_MS);
    networks.cable(other.id, "service", true);
    await sleep(3 * LOSS_DELAY_MS);
    assert.deepEqual(
      cluster.watch.events.slice(since).filter(({ code }) => /^stop|fail/.test(code)),
      [],
    );

    // The holder's port stays dark.
    await cluster.runs(one, "vip", (on) => on === other.name);
    await eventually(() => cluster.sh(holder, "! ip address | grep -w 192.0.2.10"), "the address has left");
    assert.equal(await cluster.runs(one, "old"), holder.name);
    assert.deepEqual(
      cluster.watch.events.slice(since).filter(({ code }) => /fail/.test(code)),
      [],
    );

    networks.cable(holder.id, "service", true);
    await eventually(async () => !/has no carrier/.test(await status()), "the end of the warning");
  });

  await t.test("an address that another host or resource has is reported", async () => {
    for (const [id, address] of [
      ["taken-4", "192.0.2.254"],
      ["taken-6", "2001:db8::254"],
      ["twice", "192.0.2.11"],
    ])
      await systole(`resource create ${id} ip-address --param address=${address} --monitor 1h`);

    const warnings = [/02:00:00:00:00:fe\).* 192\.0\.2\.254/, /02:00:00:00:00:fe\).* 2001:db8::254/, /old and twice/];
    await eventually(async () => {
      const text = (await status()).replace(/\s+/g, " ");
      return warnings.every((warning) => warning.test(text));
    }, "three warnings");
    assert.doesNotMatch(await status(), /192\.0\.2\.10 too/);
  });
});
