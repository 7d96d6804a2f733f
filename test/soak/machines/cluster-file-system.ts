// The scenario `gfs2`: the chapters on DRBD and GFS2 of "Clusters from Scratch", by pcs on the Corosync backend, and
// then power cuts under two writers.

import type { Client } from "../../lab/client.ts";
import { type Checks, lines, type Scene, served } from "./checks.ts";
import { type Cluster, type Placement, primitives } from "./cluster.ts";
import { DATA_DIRECTORY, LEDGER_FILE, members, OPERATION_TIMEOUT } from "./configuration.ts";
import { type Guest, note, until } from "./lab.ts";
import { bootStorageStack, CLUSTER_NAME, pcs } from "./storage-stack.ts";

const DEVICE = "/dev/drbd0";
const SHARED_DISK = "/dev/disk/by-id/virtio-shared";

/**
 * The book's commands. The group `site` stands for its web server. `--no-default-ops` leaves the timeouts to the
 * defaults, which suit emulated guests.
 */
const DRBD_CHAPTER = `cluster cib drbd_cfg
-f drbd_cfg resource create WebData ocf:linbit:drbd drbd_resource=data op monitor interval=29s role=Promoted monitor interval=31s role=Unpromoted --no-default-ops
-f drbd_cfg resource promotable WebData promoted-max=1 promoted-node-max=1 clone-max=2 clone-node-max=1 notify=true
cluster cib-push drbd_cfg --config
cluster cib fs_cfg
-f fs_cfg resource create WebFS Filesystem device=${DEVICE} directory=${DATA_DIRECTORY} fstype=ext4 op monitor interval=60s --no-default-ops
-f fs_cfg constraint colocation add WebFS with Promoted WebData-clone
-f fs_cfg constraint order promote WebData-clone then start WebFS
-f fs_cfg constraint colocation add site with WebFS
-f fs_cfg constraint order WebFS then site
cluster cib-push fs_cfg --config
resource enable address ledger`;

const DLM_SECTION = `cluster cib dlm_cfg
-f dlm_cfg resource create dlm ocf:pacemaker:controld op monitor interval=60s --no-default-ops
-f dlm_cfg resource clone dlm clone-max=2 clone-node-max=1
cluster cib-push dlm_cfg --config
resource disable WebFS`;

const ACTIVE_ACTIVE_SECTION = `resource update WebFS fstype=gfs2
constraint colocation add WebFS with dlm-clone
constraint order dlm-clone then WebFS
property set no-quorum-policy=freeze
cluster cib active_cfg
-f active_cfg resource clone WebFS
-f active_cfg resource update WebData-clone promoted-max=2
cluster cib-push active_cfg --config
resource enable WebFS`;

/** Not in the book. */
const LVMLOCKD = `resource create lvmlockd ocf:heartbeat:lvmlockd op monitor interval=60s --no-default-ops clone interleave=true --disabled
constraint order dlm-clone then lvmlockd-clone
constraint colocation add lvmlockd-clone with dlm-clone
resource enable lvmlockd-clone`;

/** Waits until the cluster is idle, with so many active instances of each resource. */
async function running(cluster: Cluster, counts: Readonly<Record<string, number>>): Promise<void> {
  await until(`the instances are ${JSON.stringify(counts)}`, async () => {
    const statuses = await cluster.onBoth((node) => cluster.status(node));
    const instances = (id: string) =>
      primitives(statuses[0]?.resources ?? [])
        .flatMap((resource) => (resource.id.split(":")[0] === id ? resource.activities : []))
        .filter(({ pending, failed }) => !pending && !failed);
    const isIdle = statuses.every(({ transition }) => transition === undefined);
    return isIdle && Object.entries(counts).every(([id, count]) => instances(id).length === count);
  });
}

async function setUpCluster(cluster: Cluster): Promise<void> {
  await cluster.systole("defaults", "set", "timeout", OPERATION_TIMEOUT, "--operations");
  await cluster.systole("defaults", "set", "resource-stickiness", "100");
  const bmc = ["addresses=10.77.0.101 10.77.0.102", "pcmk_host_map=n1:10.77.0.101;n2:10.77.0.102"];
  const flags = [...bmc, "username=fence", "password=fence"].flatMap((pair) => ["--param", pair]);
  await cluster.systole("fence-device", "create", "bmc", "ipmi", ...flags);
}

/** Stopped, until it has its file system. */
const SITE = members("drbd")
  .filter(({ id }) => id === "address" || id === "ledger")
  .map(({ id, agent, parameters }) => {
    const pairs = Object.entries(parameters).map((pair) => pair.join("="));
    return `resource create ${id} ${agent} ${pairs.join(" ")} op monitor interval=60s --no-default-ops --group site --disabled --force`;
  });

async function drbdChapter({ cluster, checks }: Scene): Promise<void> {
  await pcs(cluster, [...SITE, DRBD_CHAPTER].join("\n"));
  await checks.whileWriting(async ({ active, passive }, client) => {
    await pcs(cluster, `node standby ${active.name}`);
    await served(client, passive);
    await pcs(cluster, `node unstandby ${active.name}`);
    await wholeMirror(cluster);
  });
}

async function wholeMirror(cluster: Cluster): Promise<void> {
  await until("DRBD is in sync, and has lifted its constraint", async () => {
    const isInSync = (await cluster.nodes[0].run("drbdadm dstate data")) === "UpToDate/UpToDate";
    return isInSync && !(await cluster.systole("cib", "query")).includes("drbd-fence-by-handler");
  });
}

async function gfs2Chapter({ cluster, checks }: Scene): Promise<void> {
  await pcs(cluster, DLM_SECTION);
  await running(cluster, { dlm: 2, WebFS: 0 });
  const format = `mkfs.gfs2 -O -q -p lock_dlm -j 2 -t ${CLUSTER_NAME}:web ${DEVICE}`;
  await cluster.onBoth((node) => node.run(`case $(drbdadm role data) in Primary/*) ${format} ;; esac`));
  await pcs(cluster, `${ACTIVE_ACTIVE_SECTION}\n${LVMLOCKD}`);
  await running(cluster, { dlm: 2, WebFS: 2, lvmlockd: 2 });
  const mounts = await cluster.onBoth((node) => node.run(`findmnt --noheadings --output FSTYPE ${DATA_DIRECTORY}`));
  checks.expect("both nodes have mounted GFS2", mounts.join() === "gfs2,gfs2", mounts);
  await sharedVolumeGroup(cluster, checks);
}

async function sharedVolumeGroup({ nodes: [first, second] }: Cluster, checks: Checks): Promise<void> {
  await first.run(
    `wipefs -aq ${SHARED_DISK} && vgcreate --shared shared ${SHARED_DISK} && lvcreate -aey -L 16M -n one shared`,
  );
  const attempt = await second.run("vgchange --lock-start shared && lvchange -aey shared/one 2>&1 || true");
  checks.expect("lvmlockd keeps a volume from being active twice", /locked by other host/.test(attempt), attempt);
  await first.run("lvchange -an shared/one");
}

/**
 * The victim keeps reading the ledger and writing a file of its own, so it dies with locks and a dirty journal. It must
 * not append to the ledger: simultaneous appends of two nodes can overwrite each other.
 */
async function cutWriter(scene: Scene, victim: Guest, survivor: Guest, client: Client): Promise<void> {
  const { cluster, checks } = scene;
  const startedEpochMs = Date.now();
  const [since, boot] = [await survivor.run("date +%s"), await victim.bootId()];
  const own = `${DATA_DIRECTORY}/${boot}`;
  const loop = `while tail -n 1 ${LEDGER_FILE} | dd of=${own} oflag=append conv=notrunc,fsync status=none; do sleep 0.1; done`;
  await victim.run(`systemd-run --quiet sh -c '${loop}'`);
  await until(`${victim.name} writes`, () => survivor.run(`test -s ${own}`));
  note(`cutting the power of ${victim.name}`);
  await victim.pullPlug();
  await served(client, survivor);
  const journal = lines(await survivor.run(`journalctl --quiet --output=cat --since=@${since}`));
  const has = (pattern: RegExp) => journal.some((line) => pattern.test(line));
  checks.expect("DLM has accepted the fence", has(/fence result \d+ pid \d+ result 0/));
  checks.expect("GFS2 has recovered the victim's journal", has(/gfs2: .*jid=\d+: Done/));
  checks.expect("DRBD's handler has reported the fence", has(/fence-peer helper returned 7/));
  await until(`${victim.name} has booted`, async () => (await victim.bootId()) !== boot);
  await wholeMirror(cluster);
  await running(cluster, { dlm: 2, WebFS: 2, lvmlockd: 2 });
  const fences = (await cluster.status(survivor)).fencingHistory.filter(({ epochMs }) => epochMs >= startedEpochMs);
  const isOnce = fences.map(({ target, state }) => `${target} ${state}`).join() === `${victim.name} done`;
  checks.expect(`${victim.name} was fenced once, and nobody else`, isOnce, fences);
}

export async function gfs2(scene: Scene): Promise<void> {
  const { cluster, checks } = scene;
  await bootStorageStack(cluster);
  await setUpCluster(cluster);
  await drbdChapter(scene);
  await gfs2Chapter(scene);
  await checks.whileWriting(({ active, passive }: Placement, client) => cutWriter(scene, passive, active, client));
  await checks.whileWriting(({ active, passive }: Placement, client) => cutWriter(scene, active, passive, client));
  // The other scenarios need their own disks.
  await cluster.lab.tool(["down"]);
}
