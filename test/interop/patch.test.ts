// Patches and reboots three machines with a real systemd and the shipped units, under clients of PostgreSQL and nginx.

import assert from "node:assert/strict";
import { chmodSync, existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { listIncidents } from "../../runtime/client/diagnostics/incidents.ts";
import { ROOT } from "../docs/pages.ts";
import { eventually } from "../eventually.ts";
import { Client } from "../lab/client.ts";
import { Cluster, type ClusterNode, configuration, PROGRAM, pairs } from "../lab/cluster.ts";
import { attempt } from "../lab/command.ts";
import { SYSTEMD, type SystemdMachine, systemdHosts, UNIT } from "../lab/machines/systemd.ts";
import { followRecipe } from "../lab/recipes.ts";
import { requires } from "../lab/requires.ts";
import { promotedOn } from "./replicated.ts";

const skip = requires(...SYSTEMD, "overlays", {
  pg_ctlcluster: "postgresql",
  nginx: "nginx-light",
  nft: "nftables",
  arping: "iputils-arping",
  curl: "curl",
});
const LOGIN = "host=192.0.2.10 user=postgres password=my-password connect_timeout=2 tcp_user_timeout=3000";
const PSQL = ["/usr/lib/postgresql/15/bin/psql", "-XAtq", LOGIN, "-c"];
const CURL = ["curl", "-fsS", "--noproxy", "*", "--max-time", "2", "http://192.0.2.11/"];
/** The last node waits for two reboots. */
const PATCH_TIMEOUT_MS = 600_000;

/** No fence is expected, so the device only reads "on". The lab's own cannot see into these machines. */
const FENCE_AGENT = `case "$* $(cat)" in
  *metadata*) echo '<resource-agent name="fence_none"><parameters><parameter name="plug"/></parameters><actions>${["on", "off", "reboot", "status", "monitor"].map((name) => `<action name="${name}"/>`).join("")}</actions></resource-agent>' ;;
  *action=off* | *action=reboot*) exit 1 ;;
esac`;
const fencing = `<primitive id="power" class="stonith" type="fence_none"><instance_attributes id="hosts">${pairs("power", { pcmk_host_list: "n1 n2 n3" })}</instance_attributes></primitive>`;

type Site = Cluster<SystemdMachine>;

/** A machine may not call reboot(2). It shuts down, and then leaves the file `down` for the test. */
async function install(cluster: Site, node: ClusterNode): Promise<void> {
  const machine = cluster.machine(node);
  const late = "[Unit]\nDefaultDependencies=no\nRequires=shutdown.target\nAfter=shutdown.target\n";
  const units = {
    "systole.service": UNIT.replace("/etc/systole/node.json", node.configPath),
    "systole-patch.service": readFileSync(join(ROOT, "runtime/packaging/systole-patch.service"), "utf8"),
    "systole-patch.service.d/test.conf": `[Service]\nEnvironment=SYSTOLE_SOCKET=${node.socketPath}\nStandardOutput=append:${node.logPath}\n`,
    "reboot.target": `${late}Wants=down.service\n`,
    "down.service": `${late}[Service]\nExecStart=touch ${node.directory}/down\n`,
    "tmpfiles.service":
      "[Service]\nExecStart=install -d -o postgres /run/postgresql\n[Install]\nWantedBy=multi-user.target\n",
  };
  for (const [name, text] of Object.entries(units)) machine.unit(name, text);

  cluster.start(node);
  const isUp = async () => (await cluster.attempt(node, "test -S /run/systemd/private")).code === 0;
  await eventually(() => isUp().catch(() => false), `${node.name} boots`);
  await cluster.sh(
    node,
    `cp ${cluster.directory}/bin/{systole,fence_none} /usr/sbin/; systemctl enable --now systole tmpfiles`,
  );
}

async function createSite(t: TestContext): Promise<Site> {
  const config = { alertFolders: ["/usr/local/bin"] };
  const cluster = await Cluster.create(t, { networks: true, machines: systemdHosts, config });
  chmodSync(cluster.directory, 0o755);
  cluster.addProgram("fence_none", FENCE_AGENT);
  await Promise.all(cluster.nodes.map((node) => install(cluster, node)));
  await cluster.together(...cluster.nodes);
  await cluster.give(cluster.node("n1"), configuration(cluster, { resources: "", fencing }));

  const installed = (script: string) => script.replace(/^(apt-get|systemctl) .*/gm, "");
  await followRecipe(cluster, "docs/agents/postgresql.md", installed);
  await followRecipe(cluster, "docs/agents/nginx.md", (script) => installed(script).replace(".10/24", ".11/24"));
  return cluster;
}

/** Returns a function that reads the pages so far. */
async function addPager(cluster: Site): Promise<() => string> {
  const file = join(cluster.directory, "pages");
  writeFileSync(file, "");
  chmodSync(file, 0o666);
  cluster.addProgram("page", `echo "$CRM_alert_node $CRM_alert_rsc $CRM_alert_desc $CRM_alert_text" >> ${file}`);

  for (const node of cluster.nodes) await cluster.sh(node, `cp ${cluster.directory}/bin/page /usr/local/bin/`);
  await cluster.sh(cluster.node("n1"), "systole alert add pager /usr/local/bin/page --failures-only");
  return () => readFileSync(file, "utf8");
}

async function patchAndReboot(cluster: Site, node: ClusterNode, script: string): Promise<void> {
  const words = ["patch", "--socket", node.socketPath, "--reboot", "--", "sh", "-ec", script, node.name];
  const command = [...cluster.enter(node), process.execPath, PROGRAM, ...words];
  const { code, out, err } = await attempt(command, { timeout: PATCH_TIMEOUT_MS });
  assert.equal(code, 0, out + err);

  const down = join(node.directory, "down");
  await eventually(() => existsSync(down), `${node.name} shuts down`);
  rmSync(down);
  await cluster.powerOff(node);
  cluster.start(node);
}

test("three machines are patched in turn without a lost write, an incident or a page; a failure pages", {
  skip,
}, async (t) => {
  const cluster = await createSite(t);
  const primary = await promotedOn(cluster, cluster.node("n1"), 3);
  const ask = async (...command: readonly string[]) => {
    const { code, out } = await attempt([...cluster.enter("client"), ...command]);
    return code === 0 ? out : undefined;
  };
  await eventually(() => ask(...PSQL, "CREATE TABLE writes (id int)"), "the table");
  const readiness = () => cluster.status(primary)?.readiness;
  await eventually(() => readiness()?.verdict === "survives", "a failover is possible", { state: readiness });

  const pages = await addPager(cluster);
  const incidents = async () => (await listIncidents(cluster.client(primary))).incidents.map(({ id }) => id);
  const earlierIncidents = await incidents();
  const writer = new Client([{ request: (id) => ask(...PSQL, `INSERT INTO writes VALUES (${id})`) }], { pauseMs: 200 });
  const browser = new Client([{ request: () => ask(...CURL) }], { pauseMs: 500 });
  t.after(() => Promise.all([writer.stop(), browser.stop()]));

  // The command fails unless its node is drained, and both services answer from the others.
  const order = join(cluster.directory, "order");
  const script = `test -z "$(pgrep -x 'postgres|nginx')"; curl -fsSo /dev/null --noproxy '*' 192.0.2.11; pg_isready -h 192.0.2.10; echo $0 >> ${order}`;
  await Promise.all(cluster.nodes.map((node) => patchAndReboot(cluster, node, script)));
  await cluster.together(...cluster.nodes);
  await cluster.until("the last turn ends", () => cluster.status(primary)?.patch === undefined || undefined);

  await Promise.all([writer.served(), browser.served()]);
  await Promise.all([writer.stop(), browser.stop()]);
  const stored = new Set((await ask(...PSQL, "SELECT id FROM writes"))?.split("\n").map(Number));
  const lost = writer.acknowledged.filter(({ number }) => !stored.has(number));
  assert.deepEqual(lost, []);
  assert.match(readFileSync(order, "utf8"), new RegExp(`^n\\d\\nn\\d\\n${primary.name}\\n$`));
  assert.deepEqual(cluster.status(primary)?.leftBehind, []);
  assert.deepEqual(await incidents(), earlierIncidents);
  assert.equal(pages(), "");

  // An upgrade restarts Systole, and starts the stock services.
  const upgrade = "nginx; pg_ctlcluster --skip-systemctl-redirect 15 main start";
  await cluster.sh(primary, `systole patch -- sh -ec 'systemctl restart systole; systole cluster wait; ${upgrade}'`);

  // The next one breaks nginx, so the node must not return.
  const broken = await cluster.attempt(primary, "systole patch --json -- rm /etc/nginx/mime.types");
  assert.match(broken.out, /"code":"patch-failed".*mime\.types/);
  assert.ok(cluster.status(primary)?.nodes.find(({ local }) => local)?.standby);
  await eventually(() => pages().includes("systole patch --abort"), "the page", { state: pages });
});
