// Tests machine shutdown under a real systemd: every service keeps its file system until its last write, regardless of
// its unit's ordering.

import assert from "node:assert/strict";
import { mkdirSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { eventually } from "../eventually.ts";
import { Cluster, configuration, pairs } from "../lab/cluster.ts";
import { SYSTEMD, systemdMachines } from "../lab/machines/systemd.ts";
import { requires } from "../lab/requires.ts";
import { PODMAN } from "./engines.ts";

const skip = requires(...SYSTEMD);

/** The ordering of these targets on a real machine. */
const TARGETS = {
  "multi-user.target.d/real.conf": "[Unit]\nDefaultDependencies=yes\n",
  "remote-fs.target": "[Unit]\nDefaultDependencies=no\nConflicts=shutdown.target\n",
  "resource-agents-deps.target": "[Unit]\n",
  "umount.target": "[Unit]\nDefaultDependencies=no\n",
  "off.target":
    "[Unit]\nDefaultDependencies=no\nRequires=shutdown.target umount.target\nAfter=shutdown.target umount.target\n",
};

const operations = (id: string) =>
  `<operations>${["start", "stop"].map((name) => `<op id="${id}-${name}" name="${name}" interval="0" timeout="150s"/>`).join("")}</operations>`;

const agent = (id: string, type: string, parameters: Readonly<Record<string, string>>) =>
  `<primitive id="${id}" class="ocf" provider="systole" type="${type}"><instance_attributes id="${id}-i">${pairs(id, parameters)}</instance_attributes>${operations(id)}</primitive>`;

const byClass = (id: string, unit = id) =>
  `<primitive id="${id}" class="systemd" type="${unit}">${operations(id)}</primitive>`;

const byAgent = (id: string, unit = `${id}.service`) => agent(id, "systemd-unit", { unit });

/** One machine, whose `share` is to be mounted on `data` as a network file system. */
async function begin(t: TestContext) {
  const machines = systemdMachines();
  const cluster = await Cluster.create(t, { nodes: 1, networks: true, machines });
  const node = cluster.node("n1");
  const [share, data] = [join(node.directory, "share"), join(node.directory, "data")];
  for (const directory of [share, data]) mkdirSync(directory, { recursive: true });
  const systemctl = (...words: readonly string[]) => cluster.machine(node).run("systemctl", ...words);
  return {
    cluster,
    node,
    share,
    data,
    systemctl,
    disk: agent("disk", "filesystem", { device: share, directory: data, type: "none", options: "bind,_netdev" }),
    /**
     * The text of a unit. A second into its stop, it writes the units that are still active to a file with its name in
     * `data`. The file appears in `share` only if the mount was still there.
     */
    service: (orders = "") =>
      `[Unit]\n${orders}\n[Service]\nExecStart=/bin/sleep infinity\nExecStop=/bin/sh -c 'sleep 1; systemctl list-units --state=active --plain >${data}/%N'\n`,
    // Boots the machine with these units, and runs `members` as a group. Waits until the resource `last` runs.
    async start(units: Readonly<Record<string, string>>, members: string, last: string, setUp = ""): Promise<void> {
      for (const [name, text] of Object.entries({ ...TARGETS, ...units })) cluster.machine(node).unit(name, text);
      cluster.start(node);
      await cluster.together(node);
      cluster.machine(node).run("sh", "-ec", setUp);
      const resources = `<group id="site">${members}</group>`;
      await cluster.give(
        node,
        configuration(cluster, { options: { "stonith-enabled": "false" }, fencing: "", resources }),
      );
      await cluster.runs(node, last);
    },
    async shutDown(): Promise<void> {
      systemctl("start", "--job-mode=replace-irreversibly", "off.target");
      assert.deepEqual(readdirSync(data), [], "nothing has landed below the mount point");
      assert.doesNotMatch(readFileSync(join(node.directory, "machine/console"), "utf8"), /ordering cycle/);
      assert.doesNotMatch(cluster.log(node), /"code":"\w+-failed"/);
    },
  };
}

test("the cluster stops units in its order, before network file systems and what agents need", { skip }, async (t) => {
  const { start, shutDown, service, disk, share } = await begin(t);
  const idle = "[Service]\nExecStart=/bin/sleep infinity\n";
  const units = {
    "db.service": service("After=multi-user.target"),
    "app.service": service("After=multi-user.target"),
    "corosync.service": idle,
    "storage.service": idle,
    "resource-agents-deps.target": "[Unit]\nWants=storage.service corosync.service\nAfter=storage.service\n",
  };
  await start(units, disk + byClass("db") + byAgent("app"), "app");
  await shutDown();
  assert.match(readFileSync(join(share, "app"), "utf8"), /db\.service/);
  for (const needed of ["corosync.service", "storage.service"])
    assert.ok(readFileSync(join(share, "db"), "utf8").includes(needed), needed);
});

test("an ordering that would create a cycle is omitted with a warning; doctor finds a later one", {
  skip,
}, async (t) => {
  const { start, shutDown, service, disk, share, cluster, node, systemctl } = await begin(t);
  const units = {
    "first.service": service(),
    "direct.service": service("After=systole.service"),
    "indirect.service": service("Wants=helper.service\nAfter=helper.service"),
    "helper.service": "[Unit]\nAfter=systole.service\n[Service]\nExecStart=/bin/sleep infinity\n",
  };
  await start(units, disk + byClass("first") + byClass("direct") + byAgent("indirect"), "indirect");
  for (const chain of ["direct.service after systole.service", "indirect.service after helper.service after systole"])
    await eventually(() => cluster.log(node).includes(`ordering cycle: ${chain}`), chain);

  const findings = async () => (await cluster.systole(node, "doctor", "--json")).out;
  assert.doesNotMatch(await findings(), /"limits"/);
  const reorder = (text: string) => {
    cluster.machine(node).unit("first.service.d/late.conf", text);
    systemctl("daemon-reload");
  };
  reorder("[Unit]\nAfter=helper.service\n");
  assert.match(await findings(), /systole.service after first.service after helper.service after systole.service/);
  reorder("[Unit]\n");
  await shutDown();
  assert.deepEqual(readdirSync(share).sort(), ["direct", "first", "indirect"]);
});

test("the stop of a unit that systemd would stop after the node does not wait for the node", { skip }, async (t) => {
  const { start, shutDown, service, share, data, systemctl } = await begin(t);
  const mount = `${data.slice(1).replaceAll("-", "\\x2d").replaceAll("/", "-")}.mount`;
  const units = {
    [mount]: `[Mount]\nWhat=${share}\nWhere=${data}\nOptions=bind,_netdev\n`,
    "early.service": service("Before=remote-fs.target"),
  };
  await start(units, byAgent("disk", mount) + byClass("early"), "early");
  await shutDown();
  assert.deepEqual(readdirSync(share), ["early"]);
  assert.equal(systemctl("show", "--value", "--property=Result", "systole"), "success");
});

test("a unit that keeps running without the node keeps its network file system", { skip }, async (t) => {
  const { start, shutDown, service, disk, share, cluster, node } = await begin(t);
  await start({ "db.service": service() }, disk + byClass("db"), "db");
  const { code, err } = await cluster.systole(node, "maintenance", "on", "--yes");
  assert.equal(code, 0, err);
  await shutDown();
  assert.deepEqual(readdirSync(share), ["db"]);
});

test("adopted units and a container stop in the cluster's order", { skip: skip || requires(PODMAN) }, async (t) => {
  const { start, shutDown, service, share, data, systemctl } = await begin(t);
  // Podman would create the scope itself, but crun then needs privileges that not every test machine has.
  const setUp = `mount -t tmpfs podman /var/lib; mount -o bind,_netdev ${share} ${data}
    systemctl start db cache
    tar -C / -c bin/busybox | podman import - localhost/box:1
    mkdir /run/systole-containers
    systemd-run --scope --unit=libpod-0a podman run --detach --cgroups=disabled --network=host --log-driver=none \
      --name=box --label=systole.resource=box --pidfile=/run/systole-containers/box.pid \
      localhost/box:1 /bin/busybox sh -c 'trap exit TERM; while /bin/busybox sleep 0.1; do :; done'`;
  const box = agent("box", "container", { image: "localhost/box:1" });
  const units = { "db.service": service(), "cache.service": service(), "app.service": service() };
  await start(units, byClass("db") + byAgent("cache") + box + byClass("app"), "app", setUp);
  await eventually(() => systemctl("list-units", "--state=active").includes("systole-order-"), "the container's order");

  await shutDown();
  const active = readFileSync(join(share, "app"), "utf8");
  for (const unit of [/db\.service/, /cache\.service/, /libpod-[0-9a-f]+\.scope/]) assert.match(active, unit);
});
