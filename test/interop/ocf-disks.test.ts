// Tests disk agents with a real shared disk: ocf:heartbeat:Filesystem and exportfs move with it, and LVM-activate needs
// a volume.
//
// `first(cluster)` is the node through which the test reads the status.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { allowed, type Cluster } from "../lab/cluster.ts";
import { LINKS } from "../lab/network.ts";
import { requires } from "../lab/requires.ts";
import { agentsMissing, begin, etcOf, first, inside, perNode, primitive, procDirectory } from "./ocf-cluster.ts";
import { pollUntil } from "./replicated.ts";

const CLIENTS = `${LINKS[0]}0/24`;

function run(program: string, ...args: readonly string[]): string {
  const { status, stdout, stderr } = spawnSync(program, args, { encoding: "utf8" });
  assert.equal(status, 0, `${program} ${args.join(" ")}: ${stderr}`);
  return stdout.trim();
}

/** Attaches a loop device to this file until the test ends. */
function attach(t: TestContext, image: string): string {
  const device = run("losetup", "--find", "--show", image);
  t.after(() => run("losetup", "--detach", device));
  return device;
}

/** A disk with one page, exported to clients. Each node has its own export list at the usual path. */
function nfsServer(t: TestContext, cluster: Cluster): string {
  const [image, pages] = [join(cluster.directory, "disk.img"), join(cluster.directory, "pages")];
  mkdirSync(join(pages, "data"), { recursive: true });
  writeFileSync(join(pages, "data/page"), "written before");
  run("truncate", "--size", "16M", image);
  run("mkfs.ext4", "-q", "-d", pages, image);
  const lists = (node: string): string => join(cluster.directory, `nfs-${node}`);
  for (const { name } of cluster.nodes) {
    mkdirSync(lists(name));
    for (const list of ["etab", "rmtab"]) writeFileSync(join(lists(name), list), "");
  }
  t.after(() => rmSync("/run/resource-agents/exports", { force: true }));
  const directory = join(cluster.directory, "disk");
  const disk = { device: attach(t, image), directory, fstype: "ext4", options: "noatime,data=journal" };
  // Level 20 writes a file to the disk and reads it.
  const level = `<instance_attributes id="disk-level"><nvpair id="disk-l" name="OCF_CHECK_LEVEL" value="20"/></instance_attributes>`;
  const members = [
    primitive(
      "disk",
      "heartbeat:Filesystem",
      disk,
      `<op id="disk-m" name="monitor" interval="500ms" timeout="20s">${level}</op>`,
    ),
    primitive(
      "lists",
      "heartbeat:Filesystem",
      perNode(cluster, "lists", (node) => ({
        device: lists(node),
        directory: "/var/lib/nfs",
        fstype: "none",
        options: "bind",
      })),
    ),
    primitive("exports", "heartbeat:exportfs", {
      clientspec: CLIENTS,
      directory: join(directory, "data"),
      fsid: "1",
      options: "rw",
    }),
  ];
  return `<group id="nfs">${members.join("")}</group>`;
}

test("a disk moves with its mount options and its exports: on request, and when its node dies", {
  skip:
    agentsMissing("heartbeat/Filesystem", "heartbeat/exportfs") ||
    requires({ "mkfs.ext4": "e2fsprogs", exportfs: "nfs-kernel-server" }),
}, async (t) => {
  const cluster = await begin(t, (of) => nfsServer(t, of));
  const disk = join(cluster.directory, "disk");
  const seen = async (node: string, path: string): Promise<string> =>
    readFileSync(join(await procDirectory(cluster, node), path), "utf8");
  const assertServesOn = async (node: string): Promise<void> => {
    assert.match(await seen(node, "mounts"), new RegExp(` ${disk} ext4 rw,noatime,.*data=journal`));
    assert.match(await seen(node, "root/var/lib/nfs/etab"), new RegExp(`^${disk}/data\\t${CLIENTS}\\(rw,.*fsid=1,`));
  };

  const one = await cluster.runs(first(cluster), "exports");
  await assertServesOn(one);
  const diskOnFirst = join(await procDirectory(cluster, one), "root", disk);
  assert.equal(readFileSync(join(diskOnFirst, "data/page"), "utf8"), "written before");
  await pollUntil("a monitor writes", () => `${existsSync(join(diskOnFirst, ".Filesystem_status"))}`, "true");
  writeFileSync(join(diskOnFirst, "data/page"), "written later");
  assert.equal((await cluster.systole(first(cluster), "standby", one)).code, 0);

  const two = await cluster.runs(first(cluster), "exports", (on) => on !== one);
  await assertServesOn(two);
  assert.equal(existsSync(join(diskOnFirst, "data")), false, "unmounted where it was");

  await cluster.powerOff(cluster.node(two));
  const three = await cluster.runs(cluster.node(one), "exports", (on) => on !== two);
  await assertServesOn(three);
  assert.equal(await seen(three, `root${disk}/data/page`), "written later");
  assert.deepEqual(cluster.status(cluster.node(one))?.failedOperations, []);
});

/** A volume group for one node, whose LVM sees this disk and no other. */
function volumeGroup(t: TestContext, cluster: Cluster, name: string): string {
  const image = join(cluster.directory, "disk.img");
  run("truncate", "--size", "64M", image);
  const device = attach(t, image);
  const node = first(cluster);
  const settings = join(etcOf(cluster, node), "lvm");
  mkdirSync(settings);
  writeFileSync(
    join(settings, "lvm.conf"),
    `devices { global_filter = [ "a|^${device}$|", "r|.*|" ] use_devicesfile = 0 }\nglobal { system_id_source = "lvmlocal" }\n`,
  );
  writeFileSync(join(settings, "lvmlocal.conf"), `local { system_id = "${node.name}" }\n`);
  const lvm = (...words: readonly string[]): string =>
    run("env", ...(cluster.networks?.enter(node.id) ?? []), ...words);
  lvm("vgcreate", name, device);
  // LVM records each disk that it has seen.
  const disk = lvm("pvs", "--noheadings", "-o", "pv_uuid", device).replaceAll("-", "");
  t.after(() => rmSync(join("/run/lvm/pvs_online", disk), { force: true }));
  return primitive("volume", "heartbeat:LVM-activate", { vgname: name, vg_access_mode: "system_id" });
}

test("LVM-activate reports what is missing, and activates a volume", {
  skip: agentsMissing("heartbeat/LVM-activate") || requires({ vgcreate: "lvm2", dmsetup: "dmsetup" }),
}, async (t) => {
  const name = `systole_${process.pid}`;
  const cluster = await begin(t, (of) => volumeGroup(t, of, name), { nodes: 1 });
  const node = first(cluster);
  const failures = () => cluster.status(node)?.failedOperations;
  await cluster.until("it has refused to start", () => (failures()?.length ?? 0) > 0 || undefined);
  assert.match(
    (await cluster.systole(node, "status")).out,
    /Volume group \[systole_\d+\] doesn't contain any logical volume/,
  );
  if (!allowed("dmsetup", "version")) {
    t.skip("not on this kernel: without the device mapper there are no volumes");
    return;
  }
  const lvm = (...words: readonly string[]): string => inside(cluster, node.name, ...words).trim();
  t.after(() => lvm("vgremove", "--force", "--force", name));
  assert.match(lvm("lvcreate", "--activate", "n", "--zero", "n", "--name", "data", "--size", "16M", name), /created/);
  assert.equal((await cluster.systole(node, "resource", "cleanup", "volume")).code, 0);
  await cluster.runs(node, "volume");
  const isActive = () => lvm("lvs", "--noheadings", "-o", "lv_active", name);
  assert.equal(isActive(), "active");
  assert.equal((await cluster.systole(node, "resource", "stop", "volume")).code, 0);
  await pollUntil("it is deactivated", isActive, "");
});
