// Builds the saved disks from scratch: "base" has Debian with NFS and DRBD, and RELEASE_DISKS a cluster of the latest
// release. Neither depends on this build.

import { copyFileSync, existsSync, mkdirSync, readFileSync, renameSync, rmSync } from "node:fs";
import { join } from "node:path";
import { PREVIOUS_RELEASE } from "../../../runtime/kernel/release.ts";
import { createKeyFile } from "../../../runtime/node/config/key.ts";
import { releaseVersion } from "../../../runtime/os/version.ts";
import { LATEST_RELEASE } from "../../releases.ts";
import type { Cluster } from "./cluster.ts";
import { configuration, LEDGER_FILE, NFS_EXPORT, NODE_LIMITS, SERVICE_ADDRESS } from "./configuration.ts";
import { execute, type Guest, type Lab, note, PROJECT } from "./lab.ts";

/** Named after the release, so that the disks of an earlier one are not taken for it. */
export const RELEASE_DISKS = `release-${LATEST_RELEASE}`;
/** The packages, as the guests see them. */
export const BUILD_PACKAGE = "/srv/packages/build/systole.deb";
export const TOOLS_PACKAGE = "/srv/packages/build/tools.deb";
const RELEASE_PACKAGE = "/srv/packages/release/systole.deb";

const NODE_PACKAGES = "nfs-common drbd-utils";
export const APT_INSTALL = "apt-get update -qq && DEBIAN_FRONTEND=noninteractive apt-get install -qq -y";

const LEDGER_UNIT = `[Service]\nExecStart=perl /usr/local/lib/ledger.pl ${SERVICE_ADDRESS} ${LEDGER_FILE}\n`;

const drbdHost = ({ name, address }: Guest) => `on ${name} { address ${address}:7789; }`;
const drbdResource = ({ nodes }: Cluster) =>
  `resource data { device /dev/drbd0; disk /dev/disk/by-id/virtio-private; meta-disk internal;
  net { protocol C; timeout 300; ping-timeout 100; ping-int 40; connect-int 40; }
  ${nodes.map(drbdHost).join(" ")} }\n`;

/**
 * Builds the package of the checkout in `source`, or takes `ready`, and offers it with its dependencies to the guests.
 */
export async function offerPackage(lab: Lab, kind: "build" | "release", source: string, ready?: string): Promise<void> {
  const directory = join(lab.directory, "packages", kind);
  const file = join(directory, "systole.deb");
  mkdirSync(directory, { recursive: true });
  if (ready === undefined) {
    const version =
      kind === "release" ? `${PREVIOUS_RELEASE}~${LATEST_RELEASE}` : `${releaseVersion()}+soak${Date.now()}`;
    await execute("npm", ["run", "package", "--", "--quick", "--version", version, "--folder", directory], "", source);
    renameSync(join(directory, `systole_${version}_amd64.deb`), file);
    if (kind === "build") {
      renameSync(join(directory, `systole-pacemaker-tools_${version}_all.deb`), join(directory, "tools.deb"));
      await lab.tool(["packages", "pacemaker-common"]);
    }
  } else copyFileSync(ready, file);
  const fields = await execute("dpkg-deb", ["--field", file, "Depends", "Recommends"]);
  const wanted = fields.replace(/^\w+:/gm, ",");
  await lab.tool(["packages", ...wanted.split(",").flatMap((one) => /[a-z0-9][\w.+-]+/.exec(one) ?? [])]);
}

export async function prepareImage(lab: Lab): Promise<void> {
  if (!existsSync(join(lab.directory, "image/root.raw"))) await lab.tool(["image"]);
}

export async function prepareBase(cluster: Cluster): Promise<void> {
  const { lab } = cluster;
  if (lab.hasSaved("base")) return;
  note("preparing the disks with Debian, NFS and DRBD");
  await lab.tool(["wipe"]);
  await lab.tool(["packages", ...NODE_PACKAGES.split(" "), "nfs-kernel-server", "resource-agents"]);
  await lab.tool(["up", "3"]);
  await Promise.all([prepareServer(cluster.server), cluster.onBoth((node) => prepareNode(cluster, node))]);
  await prepareStorage(cluster);
  await lab.tool(["down"]);
  await formatWatchdogDisk(lab);
  await lab.save("base");
}

/** On this machine: sbd takes minutes to install in a guest, and is needed only here. It accepts only block devices. */
export async function formatWatchdogDisk(lab: Lab): Promise<void> {
  const device = await execute("losetup", ["--find", "--show", join(lab.directory, "sbd.raw")]);
  await execute("sbd", ["-d", device, "create"]).finally(() => execute("losetup", ["--detach", device]));
}

export async function prepareServer(server: Guest): Promise<void> {
  await server.run(`${APT_INSTALL} nfs-kernel-server`);
  await server.write("/etc/exports", `${NFS_EXPORT} 192.0.2.0/24(rw,sync,no_root_squash,no_subtree_check)\n`);
  await server.run(`mkdir -p ${NFS_EXPORT} && sync`);
}

export async function prepareNode(cluster: Cluster, node: Guest): Promise<void> {
  await node.run(`echo force-unsafe-io >/etc/dpkg/dpkg.cfg.d/quick && ${APT_INSTALL} ${NODE_PACKAGES}`);
  // DRBD's agent needs only the shell library of this package, whose dependencies take long to install.
  await node.run(
    "dpkg-deb --fsys-tarfile /srv/packages/resource-agents_*.deb | tar -x -C / --keep-directory-symlink ./usr/lib/ocf ./lib/systemd",
  );
  await node.write("/usr/local/lib/ledger.pl", readFileSync(join(import.meta.dirname, "ledger.pl"), "utf8"));
  await node.write("/etc/systemd/system/ledger.service", LEDGER_UNIT);
  await node.write("/etc/drbd.d/global_common.conf", "global { usage-count no; }\n");
  await node.write("/etc/drbd.d/data.res", drbdResource(cluster));
  await node.run("drbdadm create-md --force data && drbdadm up data");
}

export async function prepareStorage(cluster: Cluster): Promise<void> {
  const [first] = cluster.nodes;
  await first.run(`drbdadm wait-connect data && drbdadm new-current-uuid --clear-bitmap data/0 && drbdadm primary data &&
    mkfs.ext4 -q /dev/drbd0 && mkfs.ext4 -q -F /dev/disk/by-id/virtio-shared && udevadm settle && drbdadm secondary data`);
  await cluster.onBoth((node) => node.run("drbdadm down data && sync"));
}

export async function installPackage(node: Guest, file: string): Promise<void> {
  await node.run(`${APT_INSTALL} --allow-downgrades ${file} && sync`);
}

/** `cluster init` on the first node and `cluster join` on the second. */
export async function foundCluster(cluster: Cluster, flags: string): Promise<void> {
  const [first, second] = cluster.nodes;
  const invitation = await first.run(`systole cluster init soak --address ${first.address} ${flags}`);
  await second.run(`systole cluster join ${/cluster join (\S+)/.exec(invitation)?.[1]} --address ${second.address}`);
}

/** By hand, with the limits for slow machines. */
export async function writeNodeFiles(cluster: Cluster): Promise<void> {
  const keyFile = join(cluster.lab.directory, "cluster.key");
  rmSync(keyFile, { force: true });
  createKeyFile(keyFile);
  const nodes = cluster.nodes.map(({ name, address }, index) => ({
    id: index + 1,
    name,
    links: [{ address, port: 7405 }],
  }));
  const common = { cluster: "soak", nodes, keyFile: "cluster.key", stateDirectory: "/var/lib/systole", ...NODE_LIMITS };
  await cluster.onBoth(async (node) => {
    await node.run("umask 077 && cat >/etc/systole/cluster.key", readFileSync(keyFile, "utf8"));
    await node.write(
      "/etc/systole/node.json",
      JSON.stringify({ ...common, node: node.name, quorum: { twoNode: true } }),
    );
    await node.run("systemctl enable --now --no-block systole");
  });
}

export async function prepareRelease(cluster: Cluster): Promise<void> {
  const { lab } = cluster;
  if (lab.hasSaved(RELEASE_DISKS)) return;
  note(`preparing the disks with a cluster of ${LATEST_RELEASE}`);
  const source = join(lab.directory, "release-source");
  rmSync(source, { recursive: true, force: true });
  mkdirSync(source);
  await execute(
    "sh",
    ["-c", `git archive ${LATEST_RELEASE} | tar -x -C "$0" && cp -a node_modules "$0"`, source],
    "",
    PROJECT,
  );
  await offerPackage(lab, "release", source);
  rmSync(source, { recursive: true });
  await cluster.resume("base");
  await cluster.onBoth((node) => installPackage(node, RELEASE_PACKAGE));
  await writeNodeFiles(cluster);
  await cluster.formed();
  await cluster.apply(configuration("disk"));
  await cluster.settled();
  await cluster.save(RELEASE_DISKS);
}
