// Starts services by hand on a standby, under a real systemd: units of both kinds, an ext4 disk and a script's service.
// The cluster reports them, and disturbs nothing. `doctor` also names the disk in fstab. All steps share one cluster.
//
// A stray copy is a service that runs where the cluster has not started it. `shows` runs a check until the reported
// copies are the expected ones, each as "LEVEL RESOURCE NODE"; level 2 is critical. "A script" is the OCF agent `flag`.

import assert from "node:assert/strict";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { problemsOf } from "../../runtime/advice/checks/status.ts";
import { ROUND_MS } from "../../runtime/advice/standbys/rounds/preflights.ts";
import { statusOfReport } from "../../runtime/advice/status/status-of-report.ts";
import { checkup } from "../../runtime/client/diagnostics/doctor.ts";
import { nodeStates } from "../../runtime/model/cib/status-section.ts";
import { historiesOf } from "../../runtime/model/history/entries.ts";
import { eventually } from "../eventually.ts";
import { Cluster, configuration, PROGRAM, pairs } from "../lab/cluster.ts";
import { runSync } from "../lab/command.ts";
import { SYSTEMD, systemdHosts } from "../lab/machines/systemd.ts";
import { requires } from "../lab/requires.ts";

const skip = requires(...SYSTEMD, "overlays", { "mkfs.ext4": "e2fsprogs", losetup: "mount" });

const UUID = "5c1d2f6e-3b0a-4c57-9d11-7a8e40b2c963";
const SCRIPT = `#!/bin/sh
case $1 in
  meta-data) echo '<resource-agent name="flag"><parameters/><actions/></resource-agent>' ;;
  start) touch /run/flag ;;
  stop) rm -f /run/flag ;;
  monitor) echo >> /run/monitors; [ -e /run/flag ] || exit 7 ;;
  *) exit 3 ;;
esac
`;

function plugin(id: string, type: string, parameters: Record<string, string>): string {
  return `<primitive id="${id}" class="ocf" provider="systole" type="${type}">
    <instance_attributes id="${id}-p">${pairs(id, parameters)}</instance_attributes></primitive>`;
}

const RESOURCES = `<group id="site">
  ${plugin("disk", "filesystem", { device: "/dev/shared", directory: "/var/site", type: "ext4" })}
  ${plugin("app", "systemd-unit", { unit: "app.service" })}
  <primitive id="web" class="systemd" type="web"/>
  <primitive id="flag" class="ocf" provider="lab" type="flag"/></group>`;

async function startSite(t) {
  const config = { quorum: { twoNode: true }, agentFolders: ["../agents"] };
  const cluster = await Cluster.create(t, { nodes: 2, networks: true, machines: systemdHosts, config });
  const [n1, n2] = [cluster.node("n1"), cluster.node("n2")];
  mkdirSync(join(cluster.directory, "agents/lab"), { recursive: true });
  writeFileSync(join(cluster.directory, "agents/lab/flag"), SCRIPT, { mode: 0o755 });

  const image = join(cluster.directory, "disk.img");
  runSync(["mkfs.ext4", "-q", "-L", "my site", "-U", UUID, image, "16M"]);
  const loop = runSync(["losetup", "--find", "--show", image]).trim();
  t.after(() => runSync(["losetup", "--detach", loop]));
  const number = runSync(["stat", "--format=%Hr %Lr", loop]).trim();

  for (const node of cluster.nodes) {
    const machine = cluster.machine(node);
    for (const name of ["app", "web"]) machine.unit(`${name}.service`, "[Service]\nExecStart=/bin/sleep infinity\n");
    machine.unit(
      "node.service",
      `[Service]\nDelegate=yes\nExecStart=${process.execPath} ${PROGRAM} node ${node.configPath}\n`,
    );
    cluster.start(node);
    await eventually(() => machine.isBooted, "systemd runs");
    await cluster.sh(
      node,
      `mknod ${loop} b ${number}; ln -s ${loop} /dev/shared; mkdir /var/site; systemctl start node`,
    );
  }
  await cluster.together(n1, n2);

  const constraints = '<rsc_location id="home" rsc="site" node="n1" score="100"/>';
  const options = { "stonith-enabled": "false" };
  await cluster.give(n1, configuration(cluster, { resources: RESOURCES, constraints, options, fencing: "" }));
  await cluster.runs(n1, "flag", (on) => on === "n1");
  return { cluster, n1, n2, loop };
}

test("stray copies on a standby", { skip }, async (t) => {
  const { cluster, n1, n2, loop } = await startSite(t);
  const client = cluster.client(n1);
  const onStandby = (script: string) => cluster.sh(n2, script);
  const histories = async () => nodeStates((await client.call("cib-query", {})).element).map(historiesOf);
  const problems = async () => problemsOf(statusOfReport(await client.call("status", {})));
  const strays = async () =>
    (await problems())
      .filter(({ code }) => code === "stray-copy")
      .map(({ level, resource, node }) => `${level} ${resource} ${node}`)
      .join();
  const shows = (expected: string, check: () => Promise<unknown> = () => client.call("checkup", {})) =>
    eventually(async () => (await check().then(strays)) === expected, `the copies are "${expected}"`);
  const before = await histories();

  await t.test("units and a mount are found, and left as they are", async () => {
    await onStandby("systemctl start app web; mount /dev/shared /var/site; touch /run/flag; rm /run/monitors");
    const state = "systemctl show -p MainPID,DropInPaths app web; findmnt /var/site; ls /run/systemd/system";
    const started = await onStandby(state);
    await shows("2 app n2,2 disk n2,2 web n2");

    assert.equal((await cluster.attempt(n1, "systole status --check")).code, 2);
    assert.deepEqual([await onStandby(state), await histories()], [started, before]);
    await cluster.event("the alert", 0, { code: "stray-copy", node: "n2", resource: "disk" });
  });

  await t.test("only doctor asks a script", async () => {
    await onStandby("test ! -e /run/monitors");
    await shows("2 app n2,2 disk n2,2 flag n2,2 web n2", () => checkup(client));
    assert.equal((await cluster.attempt(n1, "systole doctor")).code, 1);
  });

  await t.test("a failed unit does not run, and a disk counts on any directory", async () => {
    await onStandby(
      "systemctl kill -s KILL app web; rm /run/flag; umount /var/site; mount -r /dev/shared /mnt || mount /dev/shared /mnt",
    );
    await shows("2 disk n2", () => checkup(client));
    await onStandby("systemctl is-failed app && systemctl is-failed web; systemctl reset-failed app web; umount /mnt");

    await shows("");
    await cluster.event("the end", 0, { code: "stray-copy-ended", node: "n2", resource: "disk" });
    assert.deepEqual(await histories(), before);
  });

  await t.test("an ordinary round finds a unit, without a command", async () => {
    await onStandby("systemctl start app web");
    await cluster.until(
      "both units are reported",
      () => cluster.status(n1)?.reportedProblems?.filter(({ code }) => code === "stray-copy")[1],
      2 * ROUND_MS,
    );
    await onStandby("systemctl stop app web");
    await shows("");
  });

  await t.test("a move is no copy", async () => {
    const since = cluster.watch.events.length;
    for (const target of ["n2", "n1"]) {
      let hasMoved = false;
      const move = cluster.sh(n1, `systole resource move site ${target} --wait --yes`).finally(() => {
        hasMoved = true;
      });
      while (!hasMoved) await client.call("checkup", { asksScripts: true });
      await move;
    }
    assert.deepEqual(
      cluster.watch.events.slice(since).filter(({ code }) => code === "stray-copy"),
      [],
    );
  });

  await t.test("in maintenance, the status follows a move by hand, and only a double run is critical", async () => {
    const look = () => Promise.all(cluster.nodes.map((node) => cluster.client(node).call("checkup", {})));
    const runsOn = (expected: string) =>
      eventually(async () => {
        await look();
        const app = cluster.status(n1)?.resources[0]?.members.find(({ id }) => id === "app");
        return app?.activities.map(({ node }) => node).join() === expected;
      }, `app runs on "${expected}"`);
    await cluster.sh(n1, "systole maintenance on --yes --wait");
    const [recorded, since] = [await histories(), cluster.watch.events.length];
    await onStandby("rm -f /run/monitors");

    await cluster.sh(n1, "systemctl stop app");
    await onStandby("systemctl start app");
    // n1 looks because of what n2 reports.
    await cluster.client(n2).call("checkup", { asksScripts: true });
    await runsOn("n2");
    await onStandby("systemctl stop app; test ! -e /run/monitors");
    await runsOn("");
    await cluster.sh(n1, "systemctl start app");
    await runsOn("n1");
    const alarms = cluster.watch.events.slice(since).filter(({ severity }) => severity === "error");
    assert.deepEqual(alarms, []);

    await onStandby("systemctl start app");
    await shows("2 app n2", () => cluster.client(n2).call("checkup", {}));
    await onStandby("systemctl stop app");
    await shows("", look);
    assert.deepEqual(await histories(), recorded);
    await cluster.sh(n1, "systole maintenance off --yes --wait");
  });

  await t.test("a daemon that is adopted from a unit is stopped with that unit", async () => {
    const command = "/usr/bin/tail -f /etc/hostname";
    cluster.machine(n2).unit("follow.service", `[Service]\nExecStart=${command}\nRestart=always\n`);
    const parameters = "--param program=/usr/bin/tail --param 'arguments=-f /etc/hostname'";
    await cluster.sh(
      n1,
      `systole resource create follow process ${parameters} --param dataPaths=/etc/hostname --meta stateless=true --wait`,
    );
    await cluster.sh(n1, "systole resource move follow n2 --yes --wait");
    await onStandby("systole maintenance on --yes --wait; kill $(pgrep -x tail)");
    const state = () => onStandby("systemctl show -p MainPID,ActiveState follow");
    await onStandby("systemctl daemon-reload; systemctl start follow");
    const started = await state();

    await cluster.sh(n1, "systole maintenance off --yes --wait");
    await cluster.runs(n1, "follow", (on) => on === "n2");
    assert.equal(await state(), started);
    await cluster.sh(n1, "systole resource stop follow --yes --wait");
    assert.equal(await state(), "MainPID=0\nActiveState=inactive");
  });

  await t.test("a daemon that was restarted with another command gets no second copy", async () => {
    const script = 'require("http").createServer((_, r) => r.end()).listen(8090, "127.0.0.1")';
    for (const node of cluster.nodes) await cluster.sh(node, `echo '${script}' | tee /run/first.cjs >/run/second.cjs`);
    const parameters = `--param program=${process.execPath} --param arguments=/run/first.cjs --param readyUrl=http://127.0.0.1:8090/`;
    await cluster.sh(n1, `systole resource create http process ${parameters} --wait`);
    await cluster.sh(n1, "systole resource move http n2 --yes --wait");
    await onStandby("systole maintenance on --yes --wait; kill $(pgrep -f '^[^ ]* /run/first')");
    await onStandby(`systemd-run --unit second ${process.execPath} /run/second.cjs`);
    await eventually(() => onStandby("ss -Hltn | grep 8090"), "it listens");

    await cluster.sh(n1, "systole maintenance off --yes");
    const activities = () => cluster.status(n1)?.resources.find(({ id }) => id === "http")?.activities ?? [];
    await cluster.until("its state is unknown", () => activities().find(({ degraded }) => degraded));
    assert.deepEqual(
      activities().map(({ node }) => node),
      ["n2"],
    );
    await onStandby("systemctl stop second");
    await eventually(() => onStandby("pgrep -f '^[^ ]* /run/first'"), "the cluster starts it");
  });

  await t.test("doctor names the lines of fstab that would mount the disk", async () => {
    // For each line, whether `doctor` must name it.
    const lines = {
      [`UUID=${UUID} /mnt ext4 defaults 0 2`]: true,
      'LABEL="my\\040site" /mnt ext4 nofail': true,
      [`${loop} /mnt ext4`]: true,
      "/dev/shared /mnt ext4 noauto,x-systemd.automount": true,
      "UUID=0 /var/site/ ext4 defaults": true,
      "/dev/shared /var/site ext4 defaults,noauto": false,
      "#/dev/shared /var/site ext4 defaults": false,
      "UUID=0 /mnt ext4 defaults": false,
      "tmpfs /tmp tmpfs defaults": false,
    };
    writeFileSync(cluster.machine(n2).pathOf("/etc/fstab"), Object.keys(lines).join("\n"));

    const { findings } = await checkup(client);
    assert.deepEqual(
      findings.filter(({ command }) => command.endsWith("fstab")).map(({ node, command }) => `${node} ${command}`),
      Object.values(lines).flatMap((isNamed, index) => (isNamed ? `n2 vi +${index + 1} /etc/fstab` : [])),
    );
  });
});
