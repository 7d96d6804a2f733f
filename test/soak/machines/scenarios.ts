// The scenarios. Each but `install`, `upgrade` and `gfs2` begins with a settled cluster of this build.

import { releaseVersion } from "../../../runtime/os/version.ts";
import type { Client } from "../../lab/client.ts";
import { lines, mainPid, type Scene, sandboxGroups, served } from "./checks.ts";
import { type Placement, primitives } from "./cluster.ts";
import { gfs2 } from "./cluster-file-system.ts";
import {
  configuration,
  LEDGER_FILE,
  members,
  NODE_LIMITS,
  OPERATION_TIMEOUT,
  type Storage,
  WATCHDOG_DISK,
  WATCHDOG_TIMEOUT,
} from "./configuration.ts";
import { type Guest, until } from "./lab.ts";
import { BUILD_PACKAGE, foundCluster, installPackage, RELEASE_DISKS } from "./setup.ts";

type Fault = (scene: Scene, placement: Placement, client: Client) => Promise<void>;

/** Puts the services on this storage, and causes each fault in turn while the client writes. */
async function withStorage(scene: Scene, storage: Storage, ...faults: readonly Fault[]): Promise<void> {
  const { cluster, checks } = scene;
  await cluster.apply(configuration(storage), "--wait");
  for (const fault of faults) await checks.whileWriting((placement, client) => fault(scene, placement, client));
}

const shutDown =
  (how: "reboot" | "poweroff"): Fault =>
  async ({ cluster, checks }, { active, passive }, client) => {
    const [boot, resets, startedEpochMs] = [await active.bootId(), await active.watchdogResets(), Date.now()];
    await active.shutDown(how);
    await served(client, passive);
    const service = await mainPid(passive, "ledger");
    if (how === "poweroff") {
      await until(`${active.name} is off`, () => active.isOff());
      await active.boot();
    }
    await until(`${active.name} has booted`, async () => (await active.bootId()) !== boot);
    await cluster.settled();
    const fences = (await cluster.status(passive)).fencingHistory.filter(({ epochMs }) => epochMs >= startedEpochMs);
    checks.expect("nobody was fenced", fences.length === 0 && (await active.watchdogResets()) === resets, fences);
    const last = await passive.run(`grep -c -x 'stopped ${boot}' ${LEDGER_FILE} || true`);
    checks.expect("the service had its file system until its last write", last !== "0");
    const journal = lines(await active.run("journalctl --quiet --boot=-1 --output=cat _PID=1"));
    const complaints = journal.filter((line) => /ordering cycle|Failed unmounting .*srv/.test(line));
    checks.expect("systemd found no cycle and no busy mount", complaints.length === 0, complaints);
    checks.expect("the node's return restarted nothing", (await mainPid(passive, "ledger")) === service);
  };

const cutPower: Fault = async (_, { active, passive }, client) => {
  await active.pullPlug();
  await served(client, passive);
  await active.boot();
};

const freezeNode: Fault = async (scene, { active, passive }, client) => {
  const { cluster, checks } = scene;
  const resets = await active.watchdogResets();
  await active.run(`kill -STOP ${await mainPid(active, "systole")}`);
  await until(`the watchdog resets ${active.name}`, async () => (await active.watchdogResets()) > resets);
  const activities = primitives((await cluster.status(passive)).resources).flatMap((resource) =>
    resource.id === "data" ? resource.activities : [],
  );
  const isEarly = activities.some(({ node }) => node === passive.name);
  checks.expect("the watchdog reset the machine before the other mounted the disk", !isEarly, activities);
  // A machine that reboots before the fence has ended gets its services back, and nothing would fail over.
  await cutPower(scene, { active, passive }, client);
};

async function install(scene: Scene): Promise<void> {
  const { cluster, checks } = scene;
  await cluster.resume("base");
  await cluster.onBoth((node) => installPackage(node, BUILD_PACKAGE));
  const limits = Object.entries(NODE_LIMITS).map(([key, value]) => `--set ${key}=${value}`);
  await foundCluster(cluster, `--two-node ${limits.join(" ")}`);
  await cluster.formed();
  await cluster.systole("defaults", "set", "timeout", OPERATION_TIMEOUT, "--operations");
  await cluster.systole("defaults", "set", "resource-stickiness", "100");
  await cluster.systole("property", "set", "stonith-watchdog-timeout", WATCHDOG_TIMEOUT);
  await cluster.systole("fence-device", "create", "watchdog", "watchdog", "--param", `disk=${WATCHDOG_DISK}`);
  for (const { id, agent, parameters } of members("disk")) {
    const args = Object.entries(parameters).flatMap(([name, value]) => ["--param", `${name}=${value}`]);
    await cluster.systole("resource", "create", id, agent, ...args, "--group", "site", "--yes");
  }
  await checks.whileWriting(async ({ active }) => {
    await checks.controlGroups(active);
    // It exits with 1 for any finding, such as the guests' clocks.
    const report = await active.run("systole doctor --json || true");
    checks.expect(
      "doctor finds nothing wrong with the units",
      /"findings"/.test(report) && !/"limits"/.test(report),
      report,
    );
  });
  await cluster.save("installed");
  await cluster.boot();
  await checks.whileWriting(async () => {});
}

/** The services of a node: the unit and the process. */
async function servicePids(node: Guest): Promise<string> {
  return `${await mainPid(node, "ledger")} ${await node.run("pgrep --exact --full '/bin/sleep infinity'")}`;
}

async function restartKeepingServices({ cluster, checks }: Scene, node: Guest): Promise<void> {
  await node.run("systole stop --keep-services");
  await until(`the unit on ${node.name} has stopped`, async () => {
    return (await node.run("systemctl show --value --property=ActiveState systole")) === "inactive";
  });
  const left = (await sandboxGroups(node)).filter((group) => group.includes("systole.service"));
  checks.expect(`the unit on ${node.name} has left no control group of a sandbox`, left.length === 0, left);
  await node.run("systemctl start systole");
  await cluster.formed();
  await cluster.settled();
}

const restartNode: Fault = async (scene, { active }) => {
  const services = await servicePids(active);
  await restartKeepingServices(scene, active);
  await scene.checks.controlGroups(active);
  scene.checks.expect("the services are the same processes", (await servicePids(active)) === services);
};

/**
 * The node exits while its services run: first on request, then by a crash. Nothing can fence the crashed node, so the
 * guests are powered off afterwards.
 */
async function restart(scene: Scene): Promise<void> {
  const { cluster, checks } = scene;
  await withStorage(scene, "disk", restartNode);
  const { active } = await cluster.settled();
  const services = await servicePids(active);
  await cluster.apply(configuration("disk", "unfenced"));
  const watchdogState = () => active.run("cat /sys/class/watchdog/watchdog0/state");
  await until("the watchdog is disarmed", async () => (await watchdogState()) === "inactive");
  const crashed = await mainPid(active, "systole");
  await active.run(`kill -KILL ${crashed}`);
  await until("the restarted node has sandboxes", async () => {
    const groups = await sandboxGroups(active);
    return groups.some((group) => !group.includes(`systole-${crashed}-`));
  });
  await checks.controlGroups(active);
  checks.expect("the services have survived the crash", (await servicePids(active)) === services);
  await cluster.lab.tool(["down"]);
}

/**
 * The rolling upgrade of docs/operate/upgrade.md. In its middle, each release loses its power, and the other takes
 * over. The reboot then uses the new unit for services that the old node has started.
 */
async function upgrade(scene: Scene): Promise<void> {
  const { cluster, checks } = scene;
  await cluster.resume(RELEASE_DISKS);
  for (const step of [upgradeOf("passive"), cutPower, cutPower, upgradeOf("active"), shutDown("reboot")])
    await checks.whileWriting((placement, client) => step(scene, placement, client));
}

const upgradeOf =
  (role: keyof Placement): Fault =>
  async (scene, placement) => {
    const { active, [role]: node } = placement;
    const services = await servicePids(active);
    await installPackage(node, BUILD_PACKAGE);
    await restartKeepingServices(scene, node);

    scene.checks.expect("the services are the same processes", (await servicePids(active)) === services);
    const { version } = (await scene.cluster.status(node)).nodes.find(({ name }) => name === node.name) ?? {};
    scene.checks.expect(`${node.name} runs this release`, version?.startsWith(releaseVersion()) === true, version);
    if (node === active) await scene.checks.controlGroups(active);
  };

/**
 * The ordering is added after the start, so that only the node's own unit can prevent a cycle. It is gone after the
 * boot.
 */
const orderAfterBoot: Fault = async (scene, placement, client) => {
  await placement.active.write("/run/systemd/system/ledger.service.d/late.conf", "[Unit]\nAfter=multi-user.target\n");
  await placement.active.run("systemctl daemon-reload");
  await shutDown("poweroff")(scene, placement, client);
};

/** A second fault must wait until the mirror is in sync again. */
const onWholeMirror =
  (fault: Fault): Fault =>
  async (scene, placement, client) => {
    const isWhole = async () => (await placement.active.run("drbdadm dstate data")) === "UpToDate/UpToDate";
    await until("both copies are up to date", isWhole);
    await fault(scene, placement, client);
  };

async function nfs(scene: Scene): Promise<void> {
  const { cluster } = scene;
  await cluster.server.boot();
  await withStorage(scene, "nfs", shutDown("reboot"), cutPower);
  await withStorage(scene, "disk");
  await cluster.server.pullPlug();
}

export const SCENARIOS = {
  install,
  reboot: (scene) => withStorage(scene, "disk", shutDown("reboot")),
  "power-off": (scene) => withStorage(scene, "disk", orderAfterBoot),
  watchdog: (scene) => withStorage(scene, "disk", freezeNode),
  nfs,
  drbd: (scene) => withStorage(scene, "drbd", onWholeMirror(cutPower), onWholeMirror(shutDown("reboot"))),
  gfs2,
  restart,
  upgrade,
} satisfies Record<string, (scene: Scene) => Promise<void>>;
