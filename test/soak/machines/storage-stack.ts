// Two guests with Corosync, DLM, GFS2, lvmlockd, DRBD's fencing and both packages of this build, and pcs for them.

import { existsSync, readFileSync, renameSync, rmSync } from "node:fs";
import { join } from "node:path";
import { createKeyFile } from "../../../runtime/node/config/key.ts";
import type { Cluster } from "./cluster.ts";
import { NODE_LIMITS } from "./configuration.ts";
import { execute, note } from "./lab.ts";
import { bootFrom, runOnDisk } from "./offline-install.ts";
import { APT_INSTALL, BUILD_PACKAGE, TOOLS_PACKAGE } from "./setup.ts";

export const CLUSTER_NAME = "mycluster";
const PACKAGES = "corosync dlm-controld gfs2-utils lvm2-lockd pacemaker-resource-agents resource-agents psmisc";
/** Debian has it in the package of Pacemaker's daemons, so the guests get this machine's. */
const DLM_AGENT = "/usr/lib/ocf/resource.d/pacemaker/controld";
/** Corosync declares a node lost after 2.2 times this. */
const TOKEN_MS = 10_000;

const corosyncConf = ({ nodes }: Cluster) => `totem {
  version: 2
  cluster_name: ${CLUSTER_NAME}
  token: ${TOKEN_MS}
}
logging {
  to_syslog: yes
}
quorum {
  provider: corosync_votequorum
  two_node: 1
}
nodelist {
${nodes.map(({ name, address }, at) => `node {\nname: ${name}\nnodeid: ${2 - at}\nring0_addr: ${address}\n}`).join("\n")}
}`;

/**
 * The book's settings, with the handlers for DRBD 8.4, which Debian's kernel has. The resync runs at a fixed high rate:
 * in emulated guests, DRBD's dynamic controller throttles it to a crawl.
 */
const DRBD_FENCING = `global { usage-count no; }
common {
  net { allow-two-primaries yes; }
  disk { fencing resource-and-stonith; c-plan-ahead 0; resync-rate 100M; c-min-rate 0; }
  handlers {
    fence-peer "/usr/lib/drbd/crm-fence-peer.sh";
    after-resync-target "/usr/lib/drbd/crm-unfence-peer.sh";
  }
}`;

const write = (path: string, text: string): string => `cat >${path} <<'END_OF_FILE'\n${text.trimEnd()}\nEND_OF_FILE`;

/** Corosync's ids are the reverse of these, so that a mix-up would fence the wrong node. */
function nodeFile({ nodes }: Cluster, node: string): string {
  return JSON.stringify({
    node,
    cluster: CLUSTER_NAME,
    nodes: nodes.map(({ name, address }, at) => ({ id: at + 1, name, links: [{ address, port: 7405 }] })),
    keyFile: "cluster.key",
    stateDirectory: "/var/lib/systole",
    transport: { name: "corosync" },
    ...NODE_LIMITS,
    detectionTimeoutMs: 2.5 * TOKEN_MS,
  });
}

/** Debian's packages are installed once; this build goes into a copy. */
async function buildRootDisk(cluster: Cluster): Promise<string> {
  const { lab } = cluster;
  const at = (name: string) => join(lab.directory, name);
  const [stack, disk, keyFile] = [at("storage-stack.raw"), at("storage-root.raw"), at("cluster.key")];
  const install = `${APT_INSTALL} --no-install-recommends`;
  if (!existsSync(stack)) {
    note("preparing the disk with Corosync, DLM, GFS2 and LVM");
    await lab.tool(["packages", ...PACKAGES.split(" ")]);
    await execute("qemu-img", ["convert", "-O", "raw", at("n1/root.qcow2"), disk]);
    await runOnDisk(lab, disk, `${install} ${PACKAGES} </dev/null\n`);
    renameSync(disk, stack);
  }
  await execute("cp", ["--sparse=always", stack, disk]);
  rmSync(keyFile, { force: true });
  createKeyFile(keyFile);
  const script = [
    `${install} ${BUILD_PACKAGE} ${TOOLS_PACKAGE} bubblewrap </dev/null`,
    write("/etc/corosync/corosync.conf", corosyncConf(cluster)),
    write("/etc/drbd.d/global_common.conf", DRBD_FENCING),
    write(DLM_AGENT, readFileSync(DLM_AGENT, "utf8")),
    `chmod 755 ${DLM_AGENT}`,
    "umask 077",
    write("/etc/systole/cluster.key", readFileSync(keyFile, "utf8")),
    // The cluster starts these.
    "systemctl --quiet disable dlm lvmlockd lvmlocks",
    "systemctl --quiet enable corosync",
  ];
  await runOnDisk(lab, disk, `${script.join("\n")}\n`);
  return disk;
}

export async function bootStorageStack(cluster: Cluster): Promise<void> {
  const { lab } = cluster;
  await lab.restore("base");
  await bootFrom(lab, await buildRootDisk(cluster));
  await unpackForPcs(cluster);
  await cluster.boot();
  await cluster.onBoth(async (node) => {
    await node.write("/etc/systole/node.json", nodeFile(cluster, node.name));
    await node.run("systemctl enable --now --no-block systole && sync");
  });
  for (const number of ["1", "2"]) await lab.tool(["bmc", number]);
  await cluster.formed();
}

function unpackForPcs(cluster: Cluster): Promise<string> {
  const script = `rm -rf pcs && mkdir -p pcs/files/etc/corosync pcs/own
${write("pcs/files/etc/corosync/corosync.conf", corosyncConf(cluster))}
for file in packages/build/*.deb packages/drbd-utils_*.deb; do dpkg-deb --extract "$file" pcs/files; done
ln -s release pcs/files/usr/lib/systole/current`;
  return execute("sh", ["-ec", script], "", cluster.lab.directory);
}

/** $1: the node's socket. This machine with our packages and DRBD's agent on top, in a mount namespace. */
const PCS_MACHINE = `mount -t tmpfs tmpfs own
for name in usr etc var/lib; do
  mkdir -p "files/$name" "own/$name" "own/$name.work"
  mount -t overlay pcs -o "lowerdir=$PWD/files/$name:/$name,upperdir=$PWD/own/$name,workdir=$PWD/own/$name.work" "/$name"
done
mount -t tmpfs tmpfs /run
mkdir /run/systole
ln -s "$1" /run/systole/control.sock
/usr/lib/systole-pacemaker-tools/links apply
while read -r line; do pcs $line </dev/null; done`;

/** Runs pcs with each line. It runs on this machine, because in a guest each command would take minutes. */
export async function pcs({ lab, nodes: [first] }: Cluster, commands: string): Promise<string> {
  const args = ["--mount", "--net", "sh", "-ec", PCS_MACHINE, "sh", await first.controlSocket()];
  return execute("unshare", args, `${commands}\n`, join(lab.directory, "pcs"));
}
