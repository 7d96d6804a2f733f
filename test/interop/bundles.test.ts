// Runs the bundle of the manual with a real Podman, beside a promotable bundle and a guest node.

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { remoteKeyRecords } from "../../runtime/model/records/cluster-secrets.ts";
import { preflightOf } from "../../runtime/model/records/preflight.ts";
import { momentNow } from "../../runtime/os/time-zone.ts";
import { readPage } from "../docs/pages.ts";
import { eventually } from "../eventually.ts";
import { type Cluster, type ClusterNode, PROGRAM } from "../lab/cluster.ts";
import { assertHealthy, followRecipe, recipeHosts } from "../lab/recipes.ts";
import { requires } from "../lab/requires.ts";
import { PODMAN, PODMAN_SET_UP } from "./engines.ts";

const skip = requires("namespaces", "overlays", PODMAN, {
  iptables: "iptables",
  "/usr/lib/cni/bridge": "containernetworking-plugins",
  "/usr/lib/ocf/resource.d/heartbeat/podman": "resource-agents",
  curl: "curl",
});

const PAGE = "docs/topics/bundles.md";
const ADDRESSES = ["192.0.2.30", "192.0.2.31"];

/**
 * A promotable OCF agent. It can be promoted only by a score on the node that hosts its container. Its monitor tries a
 * forbidden write: it sets that node to standby. The file /role has the monitor's exit code (8: promoted).
 */
const ROLE_AGENT = `#!/bin/sh
host=$OCF_RESKEY_CRM_meta_physical_host
case $1 in
  meta-data) echo '<resource-agent name="role"><parameters/><actions/></resource-agent>' ;;
  start) crm_attribute -N "$host" -l reboot -n master-role -v 5 && echo 0 > /role ;;
  promote) echo 8 > /role ;;
  demote) echo 0 > /role ;;
  stop) rm -f /role ;;
  monitor)
    test -e /role && crm_attribute -N "$host" -l reboot -n standby -v on && exit 1
    exit $(cat /role || echo 7) ;;
esac`;

const PROMOTABLE = `bundle("db", {
  image: "localhost/web:1", promoted: 1, controlPort: 3200, meta: { "container-attribute-target": "host" },
  storage: [{ source: "/srv/agents", target: "/usr/lib/ocf/resource.d/lab" }],
  resource: resource("role", "ocf:lab:role"),
})`;

/** A machine with Systole installed, which starts its daemon at boot once it has joined. */
const GUEST_SET_UP = `mkdir -p /srv/guest
echo 'test -e /guest/remote.json && /node/bin/node ${PROGRAM} remote run /guest/remote.json & exec sleep 3600' > /srv/guest/boot`;
const INSTALLATION = dirname(dirname(PROGRAM));
/** With the libraries of a Node.js that has its own. */
const NODE_PREFIX = join(process.execPath, "../..");
const GUEST = `resource("vm", "container", {
  image: "localhost/web:1", command: "/bin/sh /guest/boot", network: "host", killAfter: "0s",
  volumes: "/srv/guest:/guest /srv/pages:/www ${NODE_PREFIX}:/node:ro ${INSTALLATION}:${INSTALLATION}:ro",
}, { meta: { "remote-node": "g1", "remote-addr": "192.0.2.1", "remote-port": 4000 } }),
resource("shop", "process", { program: "/bin/httpd", arguments: "-f -p 8081 -h /www" },
  { operations: [{ name: "monitor", interval: "10s", "on-fail": "restart-container" }] })`;

/** Timeouts for a busy machine. */
const DEFAULTS = `element("op_defaults", {}, [element("meta_attributes", {}, [element("nvpair", { name: "timeout", value: "120s" })])])`;

async function apply(cluster: Cluster, resources: string, constraints: readonly string[] = []): Promise<void> {
  const file = join(cluster.directory, "cluster.ts");
  const power = `fenceDevice("power", "process-power", { marker: "SYSTOLE_POWER_DOMAIN", value: "${cluster.directory}/{node}" })`;
  writeFileSync(
    file,
    `import { bundle, cluster, element, fenceDevice, resource } from "systole/config";
export default cluster({ resources: [${power}, ${resources}], constraints: ${JSON.stringify(constraints)}, more: [${DEFAULTS}] });`,
  );
  await cluster.sh(cluster.node("n1"), `systole config apply ${file} --yes`);
}

/** Resolves with the page at that address, which is the name of the member that serves it. */
function page(cluster: Cluster, address: string): Promise<string> {
  return eventually(() => cluster.sh("client", `curl -fsS --max-time 1 http://${address}/`), `the page of ${address}`);
}

/** Waits until the cluster is idle with these bundle nodes online. Resolves with the member that hosts each. */
function online(cluster: Cluster, ...names: readonly string[]): Promise<(string | undefined)[]> {
  return cluster.until(`${names.join(", ")} online`, (reports) => {
    const nodes = cluster.status(cluster.node("n1"))?.nodes.filter(({ name }) => names.includes(name)) ?? [];
    const isIdle = reports.every(({ report }) => report.transition === undefined);
    const isOnline = nodes.length === names.length && nodes.every(({ state }) => state === "online");
    return isIdle && isOnline ? nodes.map(({ connection }) => connection?.hostNode) : undefined;
  });
}

function containerId(cluster: Cluster, node: ClusterNode, name: string): Promise<string> {
  return cluster.sh(node, `podman inspect --format '{{.Id}}' ${name}`);
}

async function keyedNodes(cluster: Cluster): Promise<string[]> {
  const { cib } = await cluster.client(cluster.node("n1")).call("status", {});
  return [...remoteKeyRecords(cib).keys()].sort();
}

test("bundles and a guest node", { skip }, async (t) => {
  const cluster = await recipeHosts(t, PODMAN_SET_UP);
  const [n1, n2] = [cluster.node("n1"), cluster.node("n2")];
  await followRecipe(cluster, PAGE);
  const web = readPage(PAGE).blocks.find(({ text }) => text.startsWith("bundle("))?.text ?? assert.fail("no bundle");

  await apply(cluster, web);
  const served = await Promise.all(ADDRESSES.map((address) => page(cluster, address)));
  assert.deepEqual(await online(cluster, "web-0", "web-1"), served);
  assert.deepEqual([...served].sort(), ["n1", "n2"]);
  await assertHealthy((script) => cluster.attempt(n1, script));
  const index = served.indexOf("n2");
  const [replica, container, address = ""] = [`web-${index}`, `web-podman-${index}`, ADDRESSES[index]];

  await t.test("the other node has checked the container and the address of a replica", async () => {
    const isReady = async (id: string) => {
      const { cib } = await cluster.client(n1).call("status", {});
      return preflightOf(cib, id, "n1", momentNow()).state === "ready";
    };
    for (const id of [container, `web-ip-${address}`]) await eventually(() => isReady(id), `${id} is ready on n1`);
  });

  await t.test("a replica has its own storage and key, and cannot change the program", async () => {
    const script = `echo kept > /data/file; cat /.systole/replica/remote.key; ! touch /.systole/host${PROGRAM}`;
    const key = await cluster.sh(n2, `podman exec ${container} sh -ec '${script}'`);
    const others = await cluster.sh(
      n1,
      `cat ${n1.directory}/state/replicas/*/remote.key ${cluster.directory}/cluster.key`,
    );
    assert.equal(others.includes(key), false);
    assert.equal(await cluster.sh(n2, `cat /srv/data/${replica}/file`), "kept");
  });

  await t.test("a killed container is recovered, without waiting for its monitor", async () => {
    const since = cluster.watch.events.length;
    await cluster.sh(n2, `podman kill ${container}`);
    await cluster.event("the new connection", since, { code: "remote-connected", node: replica });
    assert.equal(await page(cluster, address), "n2");
    assert.ok(!cluster.watch.events.slice(since).some(({ code }) => code === "remote-lost"));
  });

  await t.test("a cleanup clears that failure and restarts nothing, and a restart keeps to its node", async () => {
    const ids = () =>
      Promise.all([containerId(cluster, n1, `web-podman-${1 - index}`), containerId(cluster, n2, container)]);
    const failed = () => cluster.status(n1)?.failures.map(({ resource }) => resource);
    await online(cluster, "web-0", "web-1");
    assert.ok(failed()?.includes(container));
    const [before, since] = [await ids(), cluster.watch.events.length];

    await cluster.sh(n1, "systole resource cleanup web; systole resource start web --wait");
    assert.deepEqual(failed(), []);
    assert.deepEqual(
      cluster.watch.events.slice(since).filter(({ code }) => code === "stop-done" || code === "fenced"),
      [],
    );

    await cluster.sh(n1, "systole resource restart web --node n2 --wait");
    const after = await ids();
    assert.equal(after[0], before[0]);
    assert.notEqual(after[1], before[1]);
    assert.equal(await page(cluster, address), "n2");
  });

  await t.test("a replica moves with its address, and leaves nothing behind", async () => {
    const other = await containerId(cluster, n1, `web-podman-${1 - index}`);
    await cluster.sh(n1, "systole standby n2 --wait");
    assert.deepEqual(await online(cluster, "web-0", "web-1"), ["n1", "n1"]);
    assert.equal(await page(cluster, address), "n1");
    assert.equal(await cluster.sh(n2, `podman ps --all --quiet; ls ${n2.directory}/state/replicas`), "");
    assert.equal(await containerId(cluster, n1, `web-podman-${1 - index}`), other);
  });

  await t.test("a revoked replica gets a new key", async () => {
    const key = () => cluster.sh(n1, "podman exec web-podman-0 cat /.systole/replica/remote.key");
    const before = await key();
    await cluster.sh(n1, "! systole remote revoke web-0 --yes");

    await cluster.sh(n1, "systole resource stop web --wait --yes");
    await cluster.sh(n1, "systole remote revoke web-0 --yes");
    await cluster.sh(n1, "systole resource start web --wait");
    assert.notEqual(await key(), before);
  });

  await t.test("a running replica learns the name of a new one", async () => {
    const before = await containerId(cluster, n1, "web-podman-0");
    await apply(cluster, web.replace("replicas: 2", "replicas: 3"));

    await eventually(() => cluster.sh(n1, "podman exec web-podman-0 grep '192.0.2.32.web-2' /etc/hosts"), "web-2");
    assert.equal(await containerId(cluster, n1, "web-podman-0"), before);
  });

  await t.test("a deleted bundle loses its keys, and an OCF agent in another is promoted", async () => {
    await cluster.sh(
      n1,
      `mkdir /srv/agents; cat > /srv/agents/role <<'END'\n${ROLE_AGENT}\nEND\nchmod 755 /srv/agents/role`,
    );
    await apply(cluster, PROMOTABLE);
    await cluster.until("role is promoted, and degraded by its refused write", () => {
      const [role] = cluster.status(n1)?.resources.find(({ id }) => id === "db")?.members ?? [];
      return role?.activities.find((one) => one.role === "Promoted" && one.node === "db-0" && one.degraded);
    });
    await eventually(async () => `${await keyedNodes(cluster)}` === "db-0", "only db-0 has a key");
    assert.equal(await cluster.sh(n1, "podman ps --all --format '{{.Names}}'"), "db-podman-0");
  });

  await t.test("a guest joins by an invitation, and is fenced by a restart of its machine", async () => {
    await cluster.sh(n1, GUEST_SET_UP);
    await apply(cluster, GUEST, ["shop only-on g1"]);
    await cluster.runs(n1, "vm");
    const { token } = await cluster.client(n1).call("remote-invite", { who: "test", node: "g1", forMs: 600_000 });
    await cluster.sh(n1, `podman exec vm /node/bin/node ${PROGRAM} remote join ${token} --dir /guest`);
    await cluster.runs(n1, "shop", (node) => node === "g1");

    const [since, machine] = [cluster.watch.events.length, await containerId(cluster, n1, "vm")];
    await cluster.sh(n1, "podman exec vm sh -c 'kill -KILL $(pidof httpd)'");
    await cluster.event("the fence", since, { code: "fenced", node: "g1" });
    assert.equal(await page(cluster, "192.0.2.1:8081"), "n1");
    assert.notEqual(await containerId(cluster, n1, "vm"), machine);
  });
});
