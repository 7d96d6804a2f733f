// Runs each bundled agent, exported as an OCF agent, with its real program under a real Pacemaker: start, crash
// detection and failover. Left out are the agents that need a service manager or a shared disk, which these machines
// lack.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { chmodSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { eventually } from "../eventually.ts";
import { bundledAgentNames } from "../lab/bundled-agents.ts";
import { PROGRAM, pairs, WAIT_MS } from "../lab/cluster.ts";
import { requires } from "../lab/requires.ts";
import { COROSYNC, CorosyncRing } from "../lab/testbed.ts";

type Agents = Readonly<Record<string, Readonly<Record<string, string>>>>;

/** Local to each node, and survives its crash. */
const DISK = "/var/lib/pacemaker/database";
const PLAIN: Agents = {
  dummy: {},
  process: { program: "/bin/sleep", arguments: "3000" },
  ping: { hosts: "127.0.0.1" },
  "script-check": { command: "true", attribute: "up" },
  filesystem: { device: "tmpfs", directory: "/run/mounted", type: "tmpfs" },
  "ip-address": { address: "10.77.0.80/24", device: "eth0" },
  nginx: { configuration: "/run/nginx.conf" },
  haproxy: { configuration: "/run/haproxy.cfg" },
  "http-check": { url: "http://127.0.0.1:82/" },
};
const PROMOTABLE: Agents = {
  stateful: {},
  "script-notify": { onChange: "true" },
  redis: { configuration: "/run/redis.conf", user: "root" },
  postgresql: { dataDirectory: `${DISK}/data` },
};

/** Prerequisites of the services, and a server for `http-check`. Each node has a private /run. */
const AT_BOOT = `cd /run && install -d -o postgres postgresql ${DISK}
echo 'pid /run/nginx.pid; error_log /run/nginx.log; events {} http { access_log off; server { listen 80; return 200 $hostname; } }' >nginx.conf
echo 'listen site\n timeout client 60s\n timeout server 60s\n timeout connect 60s\n bind :81\n server web 127.0.0.1:80' >haproxy.cfg
echo 'protected-mode no\ndir /run\nrepl-diskless-sync-delay 0' >redis.conf
setsid ${process.execPath} -e 'http.createServer((_, answer) => answer.end()).listen(82, "127.0.0.1")' >/dev/null 2>&1 </dev/null &`;
const DATABASE = `cd ${DISK}
setpriv --reuid postgres --clear-groups $(ls -d /usr/lib/postgresql/*/bin | tail -1)/initdb -D data -A trust
echo "listen_addresses = '*'\nwal_log_hints = on\nwal_keep_size = 64" >>data/postgresql.conf
echo 'host all,replication postgres 10.77.0.0/24 trust' >>data/pg_hba.conf`;

const skip = requires(...COROSYNC, {
  pacemakerd: "pacemaker",
  nginx: "nginx-light",
  haproxy: "haproxy",
  ping: "iputils-ping",
  curl: "curl",
  "redis-server": "redis-server",
  pg_ctlcluster: "postgresql",
});

function resource(name: string, parameters: Agents[string]): string {
  const isPlain = name in PLAIN;
  const monitors = `<op id="${name}-look" name="monitor" interval="10s"/>${isPlain ? "" : `<op id="${name}-primary" name="monitor" interval="9s" role="Promoted"/>`}`;
  const primitive = `<primitive id="${name}" class="ocf" provider="systole" type="${name}"><instance_attributes id="${name}-i">${pairs(name, parameters)}</instance_attributes><operations>${monitors}</operations></primitive>`;
  const meta = pairs(`${name}-m`, { promotable: "true", notify: "true" });
  return isPlain
    ? primitive
    : `<clone id="${name}-c"><meta_attributes id="${name}-m">${meta}</meta_attributes>${primitive}</clone>`;
}

/**
 * Starts two nodes of Pacemaker with a resource for each agent. `onFirst` is a script for n1. Of the returned helpers,
 * `begin` starts Pacemaker on a node, and `runs` and `failed` wait until all resources run there or have a fail count.
 */
async function pacemakerWith(t: TestContext, agents: Agents, constraints: string, onFirst = "") {
  const lab = new CorosyncRing(2, "--no-pacemaker", "--transport", "udpu", "--token", "10000");
  t.after(() => lab.remove());
  const on = (node: string, script: string): string => lab.run("exec", node, "sh", "-ec", script).trim();
  const until = (node: string, script: string, wanted: RegExp) =>
    eventually(() => wanted.test(on(node, `${script} || true`)), `${script} prints ${wanted}`, {
      state: () => on(node, "crm_mon -1rfA"),
    });
  chmodSync(lab.directory, 0o755);
  for (const name of Object.keys(agents))
    execFileSync(process.execPath, [PROGRAM, "export", "ocf", name, join(lab.directory, "agents/systole")]);
  const begin = (node: string): void => {
    on(node, `mount --bind ${lab.directory}/agents /usr/lib/ocf/resource.d\n${AT_BOOT}`);
    on(node, "setsid pacemakerd -f >/dev/null 2>&1 </dev/null &");
  };
  for (const node of ["n1", "n2"]) begin(node);
  on("n1", onFirst);
  await until("n1", "crm_mon -1", /Online: \[ n1 n2 \]/);
  on("n1", `crm_attribute --type op_defaults --name timeout --update ${WAIT_MS}ms`);
  const resources = Object.entries(agents).map(([name, parameters]) => resource(name, parameters));
  const all = `<configuration><resources><primitive id="power" class="stonith" type="fence_lab"/>${resources.join("")}</resources><constraints>${constraints}</constraints></configuration>`;
  on("n1", `cibadmin --modify --xml-text '${all}'`);
  const settle = (node: string) => until(node, "crm_resource --wait --timeout 10s && echo calm", /calm/);
  const runs = async (node: string, role = ""): Promise<void> => {
    for (const name of Object.keys(agents))
      await until(node, `crm_resource --locate --resource ${name}`, new RegExp(`on: ${node}${role}$`, "m"));
    // Pending operations are listed too.
    await settle(node);
  };
  const failed = async (node: string): Promise<void> => {
    for (const name of Object.keys(agents))
      await until(node, "cibadmin --query --scope status", new RegExp(`fail-count-${name}#monitor`));
  };
  return { lab, begin, calm: settle, on, until, runs, failed };
}

test("every bundled agent is covered", () => {
  const leftOut = ["systemd-unit", "container", "virtual-machine", "mariadb"];
  assert.deepEqual([...Object.keys({ ...PLAIN, ...PROMOTABLE }), ...leftOut].sort(), bundledAgentNames());
});

test("services restart after a crash, and fail over when their node dies", { skip }, async (t) => {
  const prefer = `<rsc_location id="prefer" rsc-pattern=".*" node="n1" score="100"/>`;
  const { lab, on, until, runs, failed } = await pacemakerWith(t, PLAIN, prefer);
  const page = "curl -s -m 5 --noproxy '*' http://10.77.0.80:81/";
  await runs("n1");
  await until("n2", page, /^n1$/);
  on("n1", "kill -KILL $(pidof sleep nginx haproxy) || true");
  on("n1", "umount -l /run/mounted; ip address del 10.77.0.80/24 dev eth0");
  await failed("n1");
  await runs("n1");
  await until("n2", page, /^n1$/);
  lab.run("kill", "n1");
  await runs("n2");
  await until("n2", page, /^n2$/);
  await until("n2", "findmnt /run/mounted", /tmpfs/);
  for (const name of ["pingd", "up"]) await until("n2", `attrd_updater --query --name ${name}`, /value="1"/);
});

test("replicas restart, are promoted with the data when the primary's node dies, and the old primary rejoins as a replica", {
  skip,
}, async (t) => {
  const ban = `<rsc_location id="ban" rsc-pattern="-c$" role="Promoted" node="n2" score="-INFINITY"/>`;
  const { lab, begin, calm: settle, on, until, runs, failed } = await pacemakerWith(t, PROMOTABLE, ban, DATABASE);
  const sql = (text: string): string => `psql -XAtq -U postgres -c '${text}'`;
  const copied = async (value: number): Promise<void> => {
    on("n1", `redis-cli set kept ${value}; ${sql(`create table kept${value} as select ${value}`)}`);
    await until("n2", "redis-cli get kept", new RegExp(`^${value}$`));
    await until("n2", sql(`table kept${value}`), new RegExp(`^${value}$`));
    await settle("n2");
  };
  await runs("n1", " (Promoted|Master)");
  await copied(1);
  on("n2", "kill -KILL $(pidof sleep redis-server postgres) || true");
  await failed("n2");
  await copied(2);
  for (const name of Object.keys(PROMOTABLE))
    await until("n2", `attrd_updater --query --node n2 --name master-${name}`, /value="[1-9]/);
  on("n2", `cibadmin --delete --xml-text '<rsc_location id="ban"/>'`);
  lab.run("kill", "n1");
  await runs("n2", " (Promoted|Master)");
  await until("n2", "redis-cli incr kept", /^3$/);
  await until("n2", sql("insert into kept2 table kept2 returning *"), /^2$/);

  lab.start("n1");
  assert.match(on("n1", "cat /var/lib/pacemaker/systole-postgresql/state/*.json"), /"high-water"/);
  begin("n1");
  await until("n1", "redis-cli get kept", /^3$/);
  await until("n1", sql("select count(*) from kept2"), /^2$/);
});
