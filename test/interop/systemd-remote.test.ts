// Tests a remote node under its shipped unit, with a systemd unit as its resource.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { eventually } from "../eventually.ts";
import { Cluster, configuration } from "../lab/cluster.ts";
import { JOURNAL_UNITS, SYSTEMD, systemdMachines } from "../lab/machines/systemd.ts";
import { RemoteNodes } from "../lab/remote-nodes.ts";
import { requires } from "../lab/requires.ts";

const skip = requires(...SYSTEMD);

const UNIT = readFileSync(join(import.meta.dirname, "../../runtime/packaging/systole-remote.service"), "utf8");

/** Only an event can trigger its monitor. */
const DB = `<primitive id="db" class="systemd" type="db"><operations>
<op id="db-monitor" name="monitor" interval="1h" timeout="60s"/></operations></primitive>`;
const ON_R1 = `<rsc_location id="db-off-n1" rsc="db" node="n1" score="-INFINITY" resource-discovery="never"/>`;

test("a unit on a remote node is recovered, outlives a restart of the daemon, and stops with it", {
  skip,
}, async (t) => {
  const cluster = await Cluster.create(t, { nodes: 1 });
  const remotes = await RemoteNodes.create(cluster, { machines: systemdMachines(() => UNIT) });
  const [n1, r1 = assert.fail()] = [cluster.node("n1"), ...remotes.nodes];
  const machine = remotes.machine(r1);
  const pid = () => machine.run("systemctl", "show", "--value", "--property=MainPID", "db");
  // The lab installs the daemon's unit under this name.
  const daemon = (verb: string) => machine.run("systemctl", verb, "systole");

  machine.unit("db.service", "[Service]\nExecStart=/bin/sleep infinity\n");
  await cluster.startAll();
  await cluster.give(n1, configuration(cluster, { resources: remotes.connections() + DB, constraints: ON_R1 }));
  await remotes.joinAll(n1);
  await cluster.runs(n1, "db", (on) => on === "r1");

  const first = pid();
  daemon("restart");
  await eventually(() => daemon("status").includes("n1 is connected"), "the new daemon is connected");
  assert.deepEqual([pid(), first === "0"], [first, false]);

  machine.run("kill", "-KILL", first);
  await eventually(() => ![first, "0"].includes(pid()), "db runs again");
  await cluster.runs(n1, "db");

  daemon("stop");
  assert.equal(pid(), "0");
  daemon("start");
  await eventually(() => pid() !== "0", "db is back");
  assert.deepEqual(
    cluster.watch.events.filter(({ code }) => code === "remote-lost" || code === "fenced"),
    [],
  );
});

test("the logs of a unit on a remote node have its journal, redacted", { skip }, async (t) => {
  const cluster = await Cluster.create(t, { nodes: 1 });
  const remotes = await RemoteNodes.create(cluster, { machines: systemdMachines(() => UNIT) });
  const [n1, r1 = assert.fail()] = [cluster.node("n1"), ...remotes.nodes];
  const machine = remotes.machine(r1);
  for (const [name, text] of Object.entries(JOURNAL_UNITS)) machine.unit(name, text);
  const command = "/bin/sh -c 'echo login my-shop-password; exec sleep infinity'";
  machine.unit("db.service", `[Service]\nStandardOutput=journal\nExecStart=${command}\n`);
  await cluster.startAll();
  await cluster.give(n1, configuration(cluster, { resources: remotes.connections() + DB, constraints: ON_R1 }));
  await remotes.joinAll(n1);
  await cluster.runs(n1, "db", (on) => on === "r1");

  await cluster.sh(n1, "echo my-shop-password | systole secret set shop");
  machine.run("sh", "-c", "mount -t tmpfs tmpfs /var/log; systemctl start systemd-journald; systemctl restart db");
  const logs = () => cluster.sh(n1, "systole resource logs db 2>&1 || true");
  await eventually(async () => (await logs()).includes("login"), "the journal is shown", { state: logs });
  assert.doesNotMatch(await logs(), /my-shop-password|journalctl/);
});
