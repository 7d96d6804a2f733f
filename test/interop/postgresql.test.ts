// Tests three nodes with real PostgreSQL servers. One has a database, and the others clone it. When the primary's node
// loses power, a standby with all data is promoted. The old primary returns, discards its unreplicated writes, and
// becomes a standby.
//
// `promotedOn(cluster, witness, count)` waits until the node `witness` reports a primary and `count` ready instances.
// It resolves with the primary's node.

import assert from "node:assert/strict";
import { readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import type { ClusterNode } from "../lab/cluster.ts";
import { attempt } from "../lab/command.ts";
import { untilDisksRest } from "../lab/idle-disks.ts";
import { LATEST_RELEASE, releaseMissing, releaseProgram } from "../releases.ts";
import { asPostgres, BINARIES, count, replicating, skip, untilSynchronous } from "./postgresql-cluster.ts";
import { pollUntil, promotedOn } from "./replicated.ts";

test("PostgreSQL fails over with its data, and the old primary is rewound", { skip }, async (t) => {
  const { cluster, one, two, three, own, sql } = await replicating(t);
  await untilDisksRest(cluster);
  await untilSynchronous(cluster, two);
  await cluster.powerOff(one);
  const second = await promotedOn(cluster, two, 2, (on) => on !== "n1");
  assert.equal(sql(second, "INSERT INTO patients VALUES (1001)"), "");
  assert.equal(sql(second, count), "1001");
  const other = second === two ? three : two;
  await pollUntil(`the rows on ${other.name}`, () => sql(other, count), "1001");

  // A commit on the old primary that no standby has, like one that was still waiting.
  const { dataDirectory = "", configuration: file = "" } = own["n1"] ?? {};
  // The killed server may still be a zombie.
  rmSync(join(dataDirectory, "postmaster.pid"), { force: true });
  const alone = `${BINARIES}/postgres --single -D ${dataDirectory} -c config_file=${file} -c synchronous_commit=local postgres`;
  asPostgres("sh", "-c", `echo "INSERT INTO patients SELECT generate_series(5001, 9000)" | ${alone}`);
  const inData = (script: string) => asPostgres("sh", "-ec", `cd ${dataDirectory}; ${script}`);
  inData(`mkdir tls; echo n1 > tls/key; chmod 400 tls/key; ln -s tls/key server.key
    ln -sf ../hba.conf pg_hba.conf; echo "work_mem = '11MB'" >> postgresql.auto.conf`);
  cluster.start(one);
  await cluster.together(one, two, three);
  await promotedOn(cluster, two, 3);
  await pollUntil("the rows on the old primary", () => sql(one, count), "1001");
  const repairs = cluster.log(one, 10_000).match(/Copying all data|rewound to the history of the primary/g);
  assert.deepEqual(repairs, ["rewound to the history of the primary"]);
  inData(
    'test -L pg_hba.conf; test "$(cat server.key) $(stat -c %a tls/key)" = "n1 400"; test ! -e ../*.systole-files',
  );
  assert.equal(sql(one, "SHOW work_mem"), "11MB");

  assert.equal((await cluster.systole(two, "standby", second.name)).code, 0);
  const third = await promotedOn(cluster, two, 2, (on) => on !== second.name);
  assert.equal(sql(third, count), "1001");
});

test("PostgreSQL is upgraded from the previous release without a restart, and fails over between the releases", {
  skip: skip || releaseMissing(LATEST_RELEASE),
}, async (t) => {
  const { cluster, one, two, three, own, sql, first } = await replicating(t, () => releaseProgram(LATEST_RELEASE));
  const postmaster = ({ name }: ClusterNode) =>
    readFileSync(join(own[name]?.["dataDirectory"] ?? "", "postmaster.pid"), "utf8").split("\n")[0];
  const upgrade = async (node: ClusterNode) => {
    const before = postmaster(node);
    assert.equal((await cluster.systole(node, "stop", "--keep-services")).code, 0);
    await cluster.ended(node);
    cluster.start(node);
    await cluster.together(one, two, three);
    await promotedOn(cluster, node, 3);
    assert.equal(postmaster(node), before);
  };
  let rows = 1_000;
  const write = async (primary: ClusterNode, nodes: readonly ClusterNode[]) => {
    rows += 1;
    assert.equal(sql(primary, `INSERT INTO patients VALUES (${rows})`), "");
    for (const node of nodes) await pollUntil(`the rows on ${node.name}`, () => sql(node, count), `${rows}`);
  };
  const prefer = async (node: ClusterNode) => {
    assert.equal((await cluster.systole(two, "resource", "clear", "db-everywhere", "--yes")).code, 0);
    const { code, err } = await cluster.systole(
      two,
      "resource",
      "move",
      "db-everywhere",
      node.name,
      "--promoted",
      "--yes",
    );
    assert.equal(code, 0, err);
    await write(await promotedOn(cluster, two, 3, (on) => on === node.name), cluster.nodes);
  };

  await upgrade(two);
  await cluster.powerOff(one);
  await write(await promotedOn(cluster, two, 2, (on) => on !== "n1"), [two, three]);
  cluster.start(one, {}, first);
  await cluster.together(one, two, three);
  await promotedOn(cluster, two, 3);
  for (const node of [two, three, two, three]) await prefer(node);

  await upgrade(three);
  await upgrade(one);
  await cluster.powerOff(three);
  await write(await promotedOn(cluster, two, 2, (on) => on !== "n3"), [one, two]);
});

test("a writer loses nothing when node processes crash, and only a crash loop gets a node fenced", {
  skip,
}, async (t) => {
  const { cluster, one, two, three, own, sql } = await replicating(t);
  const postmaster = () =>
    readFileSync(join(own["n1"]?.["dataDirectory"] ?? "", "postmaster.pid"), "utf8").split("\n")[0];
  const fenced = () => cluster.watch.events.filter(({ code }) => code === "fenced").map(({ node }) => node);
  const crash = async (...nodes: readonly ClusterNode[]) => {
    for (const node of nodes) cluster.signal(node, "SIGKILL");
    await Promise.all(nodes.map((node) => cluster.ended(node)));
    for (const node of nodes) cluster.start(node);
  };

  const writes = { acknowledged: 0, failed: 0, isOn: true };
  const server = "host=10.99.1.1,10.99.1.2,10.99.1.3 user=postgres target_session_attrs=read-write connect_timeout=5";
  const writer = (async () => {
    while (writes.isOn) {
      const insert = [`${BINARIES}/psql`, "-XAtq", server, "-c", "INSERT INTO patients VALUES (0)"];
      const { code } = await attempt([...(cluster.networks?.enter(two.id) ?? []), ...insert]);
      writes[code === 0 ? "acknowledged" : "failed"] += 1;
      await sleep(200);
    }
  })();
  t.after(() => {
    writes.isOn = false;
  });

  // The primary's node, a node that the quorum needs, and then all.
  const before = postmaster();
  await crash(one);
  await cluster.together(one, two, three);
  await promotedOn(cluster, one, 3, (on) => on === "n1");

  await cluster.sh(three, "systole stop");
  await cluster.ended(three);
  await crash(two);
  await cluster.together(one, two);
  await promotedOn(cluster, two, 2, (on) => on === "n1");
  cluster.start(three);
  await cluster.together(one, two, three);
  await promotedOn(cluster, three, 3);

  await crash(one, two, three);
  await cluster.together(one, two, three);
  await promotedOn(cluster, two, 3, (on) => on === "n1");
  assert.deepEqual([fenced(), postmaster(), writes.failed], [[], before, 0]);

  // In the middle of a promotion.
  const since = cluster.watch.events.length;
  await cluster.sh(two, "systole resource move db-everywhere n3 --promoted --yes --no-wait");
  await cluster.event("n3 is being promoted", since, { code: "promote", node: "n3" });
  await crash(three);
  await cluster.together(one, two, three);
  const primary = await promotedOn(cluster, two, 3);

  writes.isOn = false;
  await writer;
  const primaries = cluster.nodes.filter((node) => sql(node, "SELECT pg_is_in_recovery()") === "f");
  assert.deepEqual([fenced(), primaries], [[], [primary]]);
  assert.ok(writes.acknowledged > 0 && Number(sql(primary, count)) >= 1_000 + writes.acknowledged);

  // This third crash of n1 counts as a crash loop.
  await crash(one);
  await cluster.event("n1 is fenced", since, { code: "fenced", node: "n1" });
});
