// The stack of the routine campaign: replicated PostgreSQL behind a virtual IP, and a group of a disk, a virtual IP, an
// installed plugin and nginx. The group starts after the database, and runs only where a ping is answered. With
// remote nodes, all of it runs on those.

import { copyFileSync, existsSync } from "node:fs";
import { join } from "node:path";
import { change, runsOn } from "../../../runtime/cli/demo/operator.ts";
import { parseXml } from "../../../runtime/formats/xml.ts";
import { propertiesOf } from "../../../runtime/model/cib/properties.ts";
import { momentNow } from "../../../runtime/os/time-zone.ts";
import { readPage } from "../../docs/pages.ts";
import { FilesystemFixture } from "../../interop/filesystem-fixture.ts";
import { promotedOn } from "../../interop/replicated.ts";
import { type Cluster, type ClusterNode, PROGRAM } from "../../lab/cluster.ts";
import { admitTestClients } from "../../lab/postgresql-access.ts";
import { followRecipe, recipeCluster } from "../../lab/recipes.ts";
import { LATEST_RELEASE, releaseProgram } from "../../releases.ts";
import type { Scope } from "../../scope.ts";
import { POSTGRESQL, requestScript, VIRTUAL_IP } from "../databases/database.ts";
import { RemoteHosts, residentOf } from "./remote-hosts.ts";

export const WEB_IP = "192.0.2.11";
export const PAGE = "served from the disk";
/** The source of the plugin `marker`, on every node. */
export const PLUGIN = "/srv/marker.ts";
/** What the clients depend on. */
export const WEB_SERVICES = ["web-disk", "web-ip", "web"];
export const DATABASE_SERVICES = ["db", "db-ip"];

/** A key change replaces the file, so each node has its own. */
const KEY_FILE = "own.key";

const ON_EVERY_NODE = `mount -t tmpfs shm /dev/shm
mkdir -p /srv/site
echo 'server { listen 80; server_name ${WEB_IP}; root /srv/site; access_log off; }' > /etc/nginx/conf.d/site.conf
echo 'server { listen 127.0.0.1:8081; return 200; access_log off; }' > /etc/nginx/conf.d/health.conf
cp ${join(import.meta.dirname, "marker.ts")} ${PLUGIN}`;

const webScript = (disk: string): string => `systole defaults set resource-stickiness 1
systole plugin add ${PLUGIN} --yes
systole resource create ping ping --clone --param hosts=192.0.2.254 --wait
systole resource create web-disk filesystem --param device=${disk} --param directory=/srv/site --param type=ext4 --disabled
systole resource create web-ip ip-address --param address=${WEB_IP}/24 --param device=eth0 --disabled
systole resource create web-marker marker --param file=/run/marker --disabled
systole resource create web nginx --param url=http://127.0.0.1:8081/ --disabled
systole resource group site web-disk web-ip web-marker web
systole constraint add db-ip before site`;

const PING_RULE = `<rsc_location id="site-connected" rsc="site"><rule id="site-connected-rule" score="-INFINITY" boolean-op="or">
<expression id="site-connected-1" attribute="pingd" operation="not_defined"/>
<expression id="site-connected-2" attribute="pingd" operation="lt" value="1" type="number"/></rule></rsc_location>`;

/**
 * Prints a line "service identity" for each service of the node. The identity changes when the service is started
 * again.
 */
const IDENTITIES = `set +e
head -1 /var/lib/postgresql/15/main/postmaster.pid 2>/dev/null | sed 's/^/db /'
sed 's/^/web /' /run/nginx.pid 2>/dev/null
findmnt -n -o ID /srv/site | sed 's/^/web-disk /'
stat -c 'web-marker %.Y' /run/marker 2>/dev/null
(cd /run; stat -c '%n %.Y' resident-* 2>/dev/null)
ip -o -4 address show dev eth0 | sed -n 's|.* ${VIRTUAL_IP}/.*|db-ip up|p; s|.* ${WEB_IP}/.*|web-ip up|p'`;

export interface StackOptions {
  readonly fromRelease: boolean;
  readonly remote: boolean;
}

export interface Stack {
  readonly cluster: Cluster;
  readonly remotes: RemoteHosts | undefined;
}

/** Resolves when everything runs. When the scope ends, the logs of the nodes are copied to `logDirectory`. */
export async function startStack(
  scope: Scope,
  { fromRelease, remote }: StackOptions,
  logDirectory: string,
): Promise<Stack> {
  const scene = new FilesystemFixture();
  scope.after(() => scene.close());
  scene.sh(`mkdir files; echo '${PAGE}' > files/page; truncate --size 16M site.img; mkfs.ext4 -q -d files site.img`);
  const disk = scene.attach(scene.path("site.img"));
  const program = fromRelease ? releaseProgram(LATEST_RELEASE) : PROGRAM;
  const install = (cluster: Cluster): string => {
    for (const node of cluster.nodes)
      copyFileSync(join(cluster.directory, "cluster.key"), join(node.directory, KEY_FILE));
    useCommandLine(cluster, program);
    return program;
  };
  const cluster = await recipeCluster(scope, 3, { keyFile: KEY_FILE }, install);
  scope.after(() => {
    for (const { name, logPath } of allNodes(cluster))
      if (existsSync(logPath)) copyFileSync(logPath, join(logDirectory, `${name}.log`));
  });
  const remotes = remote ? await RemoteHosts.add(cluster, program) : undefined;

  const first = cluster.node("n1");
  for (const node of allNodes(cluster)) await cluster.sh(node, ON_EVERY_NODE);
  await (remotes === undefined ? followRecipe(cluster, POSTGRESQL.page) : followRecipeOn(cluster, remotes.nodes));
  await cluster.sh(first, webScript(disk));
  if (remotes !== undefined) await cluster.sh(first, remoteScript(remotes.nodes));

  const parent = [{ name: "configuration" }, { name: "constraints" }];
  await change(cluster.client(first), [{ edit: "put", parent, element: parseXml(PING_RULE) }], "the ping rule");
  await cluster.sh(first, "systole resource start web-disk web-ip web-marker web");
  await (remote
    ? cluster.until("the stack is complete", () => isComplete(cluster) || undefined)
    : replicating(cluster));
  await settled(cluster);
  await cluster.sh("client", requestScript(POSTGRESQL, VIRTUAL_IP, POSTGRESQL.requests.prepare));
  return { cluster, remotes };
}

function allNodes({ nodes, others }: Cluster): ClusterNode[] {
  return [...nodes, ...others.map(({ node }) => node)];
}

function keepOffMembers(resource: string): string {
  return `systole constraint add ${resource} never-on nodes where '#kind' ne remote --yes`;
}

function remoteScript(remotes: readonly ClusterNode[]): string {
  const residents = remotes.flatMap((node) => [
    `systole resource create ${residentOf(node)} marker --param file=/run/${residentOf(node)}`,
    `systole constraint add ${residentOf(node)} prefers ${node.name} 1000 --yes`,
  ]);
  return [...residents, ...["ping-clone", "site"].map(keepOffMembers)].join("\n");
}

/** The database's recipe for remote nodes. Its `systole` commands still run on a member. */
async function followRecipeOn(cluster: Cluster, remotes: readonly ClusterNode[]): Promise<void> {
  const { blocks } = readPage(POSTGRESQL.page);
  const script = (place: string) => blocks.find(({ note }) => note?.value === `recipe, on ${place}`)?.text ?? "false";
  const admitted = remotes.map(({ id }) => `192.0.2.${id}`).join(" ");
  const onEveryNode = script("every node").replace("for address in", `$& ${admitted}`);
  for (const node of allNodes(cluster)) await cluster.sh(node, onEveryNode);

  const addresses = remotes.map(({ id, name }) => `${name}=192.0.2.${id}`).join(" ");
  const [seed = "", ...commands] = script("one node")
    .replace(/addresses=[^"]*/, `addresses=${addresses}`)
    .replace("systole resource start", `${keepOffMembers("db-clone")}\n$&`)
    .split(/^(?=systole )/m);
  for (const node of remotes.slice(0, 1)) await cluster.sh(node, seed);
  await cluster.sh(cluster.node("n1"), commands.join(""));
  for (const node of remotes.slice(0, 1)) await admitTestClients(cluster, node, allNodes(cluster));
}

/** With remote nodes: each runs its resident and could take the database over, all else runs, and the cluster is idle. */
export function isComplete(cluster: Cluster): boolean {
  const coordinator = cluster.watch.reports().find(({ node, report }) => report.standing?.coordinator === node.id);
  const status = coordinator && cluster.status(cluster.node(coordinator.node.name));
  if (status === undefined || status.transition !== undefined) return false;

  const isReady = (node: ClusterNode) => {
    const attributes = status.nodes.find(({ name }) => name === node.name)?.attributes ?? {};
    const isEligible = Number(attributes["master-db"]) >= 100 && Number(attributes["pingd"]) > 0;
    return isEligible && runsOn(status.resources, residentOf(node)) === node.name;
  };
  return cluster.others.every(({ node }) => isReady(node)) && runsOn(status.resources, "web") !== undefined;
}

/** Nothing fails over while the whole cluster is in maintenance. */
export function isInMaintenance({ watch }: Cluster): boolean {
  return watch.reports().some(({ report }) => propertiesOf(report.cib, momentNow()).maintenance);
}

/** Selects the build that `systole` is in scripts, as the installation of a package does. */
export function useCommandLine(cluster: Cluster, program: string): void {
  cluster.addProgram("systole", `exec "${process.execPath}" "${program}" "$@"`);
}

/** Resolves when exactly these nodes are members, everything runs, and no transition is in progress. */
export async function settled(cluster: Cluster, members = cluster.nodes): Promise<void> {
  const [witness = cluster.node("n1")] = members;
  await cluster.together(...members);
  await cluster.runs(witness, "db-ip");
  await cluster.runs(witness, "web");
}

/**
 * Resolves with the primary's node when every standby could take over, too. In maintenance nothing renews the promotion
 * scores.
 */
export function replicating(cluster: Cluster): Promise<ClusterNode> {
  return promotedOn(cluster, cluster.node("n1"), cluster.nodes.length);
}

/** By service: where it runs and as which process, read from the machines and not from the cluster. */
export async function identities(cluster: Cluster): Promise<ReadonlyMap<string, string>> {
  const found = new Map<string, string>();
  for (const node of allNodes(cluster)) {
    for (const line of (await cluster.sh(node, IDENTITIES)).split("\n").filter(Boolean)) {
      const [service = "", identity] = line.split(/ +/);
      found.set(service, `${found.get(service) ?? ""}${node.name}:${identity} `);
    }
  }
  return found;
}
