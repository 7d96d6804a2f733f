// Sets up a quorum mode: the keys of the nodes' files, and the real daemons that it needs.

import { once } from "node:events";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { eventually } from "../../eventually.ts";
import { arbiterCertificate } from "../../lab/arbiter-certificate.ts";
import { type Cluster, type ClusterNode, PROGRAM } from "../../lab/cluster.ts";
import { LINKS } from "../../lab/network.ts";
import type { Scope } from "../../scope.ts";
import { type Daemon, startDaemon } from "./daemons.ts";
import type { Quorum } from "./layout.ts";

const HUB = "192.0.2.254";
/** Corosync detects a loss after its token timeout and its consensus timeout, which is 1.2 times as long. */
const TOKEN_SHARE = 0.45;
/** Corosync reports a loss only when its quorum device has decided on the new membership, or after this time. */
const DEVICE_SYNC_MS = 4_000;
const QUORUM_DEVICE = `device {
model: net
votes: 1
timeout: 3000
sync_timeout: ${DEVICE_SYNC_MS}
net {
host: ${HUB}
algorithm: ffsplit
tls: off
}
}`;

export interface QuorumSetup {
  /** For the file of each node. */
  readonly config: object;
  /** The arbiter or qnetd. */
  readonly voter?: Daemon;
  /** The Corosync daemon of each node. */
  readonly corosync?: ReadonlyMap<ClusterNode, Daemon>;
}

export function longestDetectionMs(quorum: Quorum, detectionMs: number): number {
  return detectionMs + (quorum === "corosync-device" ? DEVICE_SYNC_MS : 0);
}

export async function setUpQuorum(
  scope: Scope,
  cluster: Cluster,
  quorum: Quorum,
  detectionMs: number,
): Promise<QuorumSetup> {
  if (quorum === "arbiter") return startArbiter(scope, cluster);
  if (!quorum.startsWith("corosync"))
    return { config: { quorum: { twoNode: quorum === "two-node", autoTieBreaker: quorum === "tie-breaker" } } };

  const votes = quorum === "corosync-device" ? QUORUM_DEVICE : `two_node: ${Number(quorum === "corosync-two-node")}`;
  const corosync = await startCorosync(scope, cluster, corosyncConf(cluster, votes, detectionMs));
  const setup = { config: { transport: { name: "corosync" } }, corosync };
  return quorum === "corosync-device" ? { ...setup, voter: await startQuorumDevice(scope, cluster) } : setup;
}

async function startArbiter(scope: Scope, cluster: Cluster): Promise<QuorumSetup> {
  const directory = join(cluster.directory, "arbiter");
  const { flags, fingerprint } = arbiterCertificate(cluster.directory);
  const command = [process.execPath, PROGRAM, "arbiter", "--listen", `${HUB}:7800`, "--dir", directory, ...flags];
  const voter = startDaemon(scope, cluster, "client", command);
  await once(voter.stdout, "data");

  const token = readFileSync(join(directory, "token"), "utf8").trim();
  const parameters = { url: `https://${HUB}:7800/registers/lab`, token, fingerprint };
  return { config: { quorum: { arbiter: { plugin: "http-register", parameters } } }, voter };
}

function corosyncConf({ nodes }: Cluster, votes: string, detectionMs: number): string {
  const list = nodes.map(({ id, name }) => `node {\nname: ${name}\nnodeid: ${id}\nring0_addr: ${LINKS[0]}${id}\n}`);
  return `totem {
version: 2
cluster_name: lab
token: ${Math.floor(TOKEN_SHARE * detectionMs)}
token_coefficient: 0
}
system {
move_to_root_cgroup: no
}
logging {
to_stderr: no
to_syslog: no
}
quorum {
provider: corosync_votequorum
${votes}
}
nodelist {
${list.join("\n")}
}`;
}

async function startCorosync(scope: Scope, cluster: Cluster, conf: string): Promise<Map<ClusterNode, Daemon>> {
  const daemons = new Map<ClusterNode, Daemon>();
  for (const node of cluster.nodes) {
    // A daemon that is killed leaves its shared memory behind.
    await cluster.sh(node, `mount -t tmpfs shm /dev/shm; echo '${conf}' >/etc/corosync/corosync.conf`);
    daemons.set(node, startDaemon(scope, cluster, node, ["corosync", "-f"]));
  }

  await waitForVotes(cluster, cluster.nodes.length);
  return daemons;
}

/** Resolves with qnetd. */
async function startQuorumDevice(scope: Scope, cluster: Cluster): Promise<Daemon> {
  const script = "mount -t tmpfs run /run; mkdir /run/corosync-qnetd; exec corosync-qnetd -f -s off 2>/dev/null";
  const qnetd = startDaemon(scope, cluster, "client", ["unshare", "--mount", "sh", "-ec", script]);
  await eventually(async () => (await cluster.sh("client", "ss -Hltn")) !== "", "qnetd listens");

  for (const node of cluster.nodes)
    startDaemon(scope, cluster, node, [
      "sh",
      "-ec",
      "mkdir /run/corosync-qdevice; exec corosync-qdevice -f 2>/dev/null",
    ]);
  await waitForVotes(cluster, cluster.nodes.length + 1);
  return qnetd;
}

async function waitForVotes(cluster: Cluster, votes: number): Promise<void> {
  for (const node of cluster.nodes) {
    const total = async () => /Total votes: *(\d+)/.exec((await cluster.attempt(node, "corosync-quorumtool -s")).out);
    await eventually(async () => (await total())?.[1] === `${votes}`, `Corosync counts ${votes} votes on ${node.name}`);
  }
}
