// Starts Debian's servers by hand beside their disabled resources. Each bundled agent finds its copy, without touching
// it or writing anything to the CIB.

import assert from "node:assert/strict";
import { test } from "node:test";
import { problemsOf } from "../../runtime/advice/checks/status.ts";
import { statusOfReport } from "../../runtime/advice/status/status-of-report.ts";
import { eventually } from "../eventually.ts";
import { configuration } from "../lab/cluster.ts";
import { hostMachines } from "../lab/machines/overlay.ts";
import { recipeMachines } from "../lab/recipes.ts";
import { requires } from "../lab/requires.ts";

const skip = requires("namespaces", "overlays", {
  pg_ctlcluster: "postgresql",
  "redis-server": "redis-server",
  mariadbd: "mariadb-server",
  nginx: "nginx-light",
});

const POSTGRESQL = "pg_ctlcluster --skip-systemctl-redirect 15 main";
const SERVICES = {
  db: {
    create: "postgresql --promotable --param dataDirectory=/var/lib/postgresql/15/main",
    start: `${POSTGRESQL} start`,
    stop: `${POSTGRESQL} stop`,
  },
  ip: {
    create: "ip-address --param address=192.0.2.10/24 --param device=eth0",
    start: "ip address add 192.0.2.10/24 dev eth0",
    stop: "ip address del 192.0.2.10/24 dev eth0",
  },
  kv: {
    create: "redis --promotable",
    start: "runuser -u redis -- redis-server /etc/redis/redis.conf --daemonize yes",
    stop: "redis-cli shutdown",
  },
  sql: {
    create: "mariadb",
    start:
      "install -d -o mysql /run/mysqld; setpriv --reuid mysql --regid mysql --clear-groups mariadbd --tmpdir=/var/tmp &",
    stop: "mariadb-admin --wait=30 shutdown",
  },
  web: { create: "nginx --clone", start: "nginx", stop: "nginx -s stop" },
};

test("the bundled agents find a server that was started by hand, and leave it alone", { skip }, async (t) => {
  const cluster = await recipeMachines(t, 1, {}, hostMachines);
  const node = cluster.node("n1");
  await cluster.startAll();
  await cluster.give(node, configuration(cluster, { resources: "" }));
  for (const [id, { create }] of Object.entries(SERVICES))
    await cluster.sh(node, `systole resource create ${id} ${create} --disabled --wait`);

  const client = cluster.client(node);
  const shows = (expected: readonly string[]) =>
    eventually(async () => {
      await client.call("checkup", {});
      const problems = problemsOf(statusOfReport(await client.call("status", {})));
      const found = problems.filter(({ code }) => code === "stray-copy").map(({ resource }) => resource);
      return assert.deepEqual(found, expected) ?? true;
    }, `the copies are: ${expected}`);
  // The lines of the CIB, without its version and the results of the preflight checks.
  const written = async () => {
    const cib = await cluster.sh(node, "systole cib query");
    return cib.split("\n").filter((line) => !/<cib |systole-preflight|_attributes\b/.test(line));
  };
  await shows([]);
  const before = await written();

  for (const { start } of Object.values(SERVICES)) await cluster.sh(node, `exec >/dev/null 2>&1; ${start}`);
  await shows(Object.keys(SERVICES));
  assert.deepEqual(await written(), before);

  // Each of these fails unless its copy still runs.
  for (const { stop } of Object.values(SERVICES)) await cluster.sh(node, stop);
  await shows([]);

  await t.test("a server that was started in maintenance is adopted, and later stopped", async () => {
    const pids = () => cluster.attempt(node, "pgrep -o -x nginx; pgrep -x mariadbd").then(({ out }) => out.trim());
    await cluster.sh(
      node,
      "systole maintenance on --yes --wait; systole resource start sql; systole resource start web",
    );
    for (const { start } of [SERVICES.sql, SERVICES.web]) await cluster.sh(node, `exec >/dev/null 2>&1; ${start}`);
    await cluster.sh(node, "mariadb-admin --wait=30 ping");
    const started = await pids();

    assert.doesNotMatch(await cluster.sh(node, "systole maintenance off --plan"), /\b(sql|web)\b/);
    await cluster.sh(node, "systole maintenance off --yes --wait");
    for (const id of ["sql", "web"]) await cluster.runs(node, id);
    assert.equal(await pids(), started);
    assert.deepEqual(cluster.status(node)?.failures, []);

    await cluster.sh(node, "systole resource stop sql --yes --wait; systole resource stop web --yes --wait");
    assert.equal(await pids(), "");
  });
});
