// Tests the PostgreSQL agent with what surrounds its server: disks, clients and the installation.
//
// `instance(record)` is the agent on node1 with a scripted server (instance.ts): a standby of node2, at offset 500 of
// timeline 1. `answers` overrides each command that contains a text, `changeReading` changes what the server reports,
// `ran` lists the matching commands, and `stored` reads the replication record. While the agent keeps the server down,
// it runs `sleep` in its place. A promotion score of -1,000,000 means never.

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { exampleNotification } from "systole/sdk/testing";
import { hungProbe } from "../system-calls-fake.ts";
import { deferred, instance, spec } from "./instance.ts";

/** An instance whose disk probes time out, until the test lets the disk respond. */
function onHungDisk(t: TestContext) {
  t.mock.timers.enable({ apis: ["Date"] });
  const subject = instance();
  const disk = { isHung: true, probed: "" };
  const probeWrites = async (paths: readonly string[]) => {
    disk.probed = paths.join(" ");
    return disk.isHung ? await hungProbe() : [];
  };

  const healthAfter = async (afterMs: number) => {
    t.mock.timers.tick(afterMs);
    const ctx = subject.context();
    const answer = await spec.monitor({ ...ctx, fs: { ...ctx.fs, probeWrites } });
    assert.ok(typeof answer === "object");
    return "failed" in answer ? "failed" : answer.detail;
  };
  return { ...subject, disk, healthAfter };
}

test("a primary with a hung disk fails after two minutes if a standby can take over", async (t) => {
  const { promote, monitor, addPeer, changeReading, healthAfter, disk } = onHungDisk(t);
  await promote();
  addPeer("node2", "running");
  changeReading({ tablespaces: ["pg_tblspc/9"], links: [{ node: "node2", offset: 500, isAcknowledging: true }] });
  await monitor();
  assert.deepEqual([await healthAfter(10_000), await healthAfter(119_000)], ["disk hangs", "disk hangs"]);

  addPeer("node2", "running", { isUnfit: true });
  assert.equal(await healthAfter(2_000), "disk hangs");
  addPeer("node2", "running");
  assert.equal(await healthAfter(2_000), "failed");
  assert.equal(disk.probed, "/data /data/pg_wal /data/pg_tblspc/9");
});

test("a failed primary whose stop succeeds does not stand for election until its disk responds", async (t) => {
  const { world, context, promote, monitor, addPeer, changeReading, healthAfter, disk } = onHungDisk(t);
  await promote();
  addPeer("node2", "running");
  changeReading({ links: [{ node: "node2", offset: 500, isAcknowledging: true }] });
  await monitor();
  for (const afterMs of [10_000, 119_000]) await healthAfter(afterMs);
  assert.equal(await healthAfter(2_000), "failed");

  const plain = context({}, 0);
  const ctx = { ...plain, fs: { ...plain.fs, probeWrites: hungProbe } };
  await spec.stop(ctx);
  world.promotionScores.splice(0);
  await spec.start(ctx);
  await spec.monitor(ctx);
  assert.deepEqual([...new Set(world.promotionScores)], [-1_000_000]);

  disk.isHung = false;
  assert.equal(await healthAfter(2_000), "no primary");
});

test("cleanly stopped data awaits its promotion only if a disk that hung responds again", async () => {
  const programWith = async (probeWrites: () => Promise<never[]>) => {
    const { world, context } = instance({ primary: "node1", isClosed: true, floor: 257 });
    world.server.control["Database cluster state"] = "shut down";
    const ctx = context();
    await ctx.state.set("disk-probe", JSON.stringify({ checkedMs: Date.now(), hungMs: 120_000 }));
    await spec.start({ ...ctx, fs: { ...ctx.fs, probeWrites } });
    return world.daemon()?.program;
  };

  assert.deepEqual([await programWith(hungProbe), await programWith(async () => [])], ["/bin/postgres", "sleep"]);
});

test("a standby with a hung disk never fails, and is a candidate again once its probe completes", async (t) => {
  const { world, context, disk, healthAfter } = onHungDisk(t);
  await spec.start(context());
  for (const afterMs of [0, 100_000, 100_000]) assert.equal(await healthAfter(afterMs), "disk hangs");
  await spec.notify?.(context(), exampleNotification("pre", "promote"));
  assert.equal(world.promotionScores.at(-1), -1_000_000);

  disk.isHung = false;
  assert.deepEqual([await healthAfter(2_000), world.promotionScores.at(-1)], ["no primary", 100]);
});

test("a hung disk on either node vetoes a switchover, without a command", async (t) => {
  const { world, context, promote, addPeer, changeReading, healthAfter } = onHungDisk(t);
  await promote();
  changeReading({ links: [{ node: "node2", offset: 500, isAcknowledging: true }] });
  const veto = async (target: string) => {
    world.commands.splice(0);
    const reason = await spec.promotion?.veto?.(context(), { target, isPreview: false });
    assert.deepEqual(world.commands, []);
    return reason ?? "";
  };

  addPeer("node2", "running", { isUnfit: true });
  assert.match(await veto("node2"), /node2 hangs/);

  addPeer("node2", "running");
  await healthAfter(10_000);
  for (const target of ["node1", "node2"]) assert.match(await veto(target), /node1 hangs/);
  assert.match((await spec.promotion?.vetoStop?.(context(), { nodes: ["node2"] })) ?? "", /node1 hangs/);
});

test("no failover is promised to a standby that listens only on loopback", async () => {
  const candidatesWith = async (bound: string) => {
    const standby = instance();
    standby.addPeer("node2", "promoted");
    await spec.start(standby.context());
    standby.changeReading({ isStreaming: true, listenAddresses: bound });
    standby.answers.set("ss -Hltn", { stdout: `LISTEN 0 200 ${bound}:5432 0.0.0.0:*\n` });
    await standby.monitor();
    const notice = await standby.context().attributes.get("replication-resource1");

    const primary = instance();
    await primary.promote();
    primary.addPeer("node2", "running", JSON.parse(notice ?? ""));
    primary.changeReading({ links: [{ node: "node2", offset: 500, isAcknowledging: true }] });
    return (await primary.monitor()).failover?.candidates;
  };
  assert.deepEqual([await candidatesWith("0.0.0.0"), await candidatesWith("127.0.0.1")], [["node2"], []]);
});

test("a primary is degraded without a free connection, or without a listener on its virtual IP", async () => {
  const { answers, promote, context, changeReading } = instance();
  await promote();
  // Returns why the primary is degraded, or "". `bound` is where it really listens, and it admits 97 clients.
  const problem = async (listenAddresses: string, bound: string, clients: number, virtualIps = ["192.0.2.10"]) => {
    changeReading({ listenAddresses, clients });
    answers.set("ss -Hltn", { stdout: `LISTEN 0 200 ${bound}:5432 0.0.0.0:*\n` });
    const placement = { isExcluded: false, isUnmanaged: false, virtualIps };
    const report = await spec.monitor({ ...context(), placement });
    return (typeof report === "object" && "degraded" in report && report.degraded) || "";
  };

  assert.equal(await problem("*", "0.0.0.0", 96), "");
  assert.match(await problem("*", "0.0.0.0", 97), /max_connections/);
  assert.equal(await problem("0.0.0.0", "0.0.0.0", 0), "");
  assert.match(await problem("192.0.2.1", "192.0.2.1", 0), /192\.0\.2\.10/);
  assert.equal(await problem("192.0.2.1", "192.0.2.1", 0, []), "");
  assert.match(await problem("192.0.2.1, 192.0.2.10", "192.0.2.1", 1), /192\.0\.2\.10/);
});

test("a primary is down if no other machine can connect, but not if only its virtual IP is unused", async () => {
  const { addPeer, answers, promote, context, changeReading } = instance();
  await promote();
  addPeer("node2", "running");
  const isDown = async (bound: string) => {
    changeReading({ listenAddresses: bound, links: [{ node: "node2", offset: 500, isAcknowledging: true }] });
    answers.set("ss -Hltn", { stdout: `LISTEN 0 200 ${bound}:5432 0.0.0.0:*\n` });
    const placement = { isExcluded: false, isUnmanaged: false, virtualIps: ["192.0.2.10"] };
    return "unavailable" in Object(await spec.monitor({ ...context(), placement }));
  };

  assert.deepEqual([await isDown("127.0.0.1"), await isDown("192.0.2.1")], [true, false]);
});

test("a user's slot on a standby is reported with its WAL, and stays", async () => {
  const { context, monitor, addPeer, changeReading, ran } = instance();
  addPeer("node2", "promoted");
  await spec.start(context());
  // The start renews the node's slot on the primary.
  const dropsOfStart = ran("pg_drop_replication_slot");
  changeReading({
    isStreaming: true,
    unusedSlots: [
      { name: "feed", bytes: 2 ** 20 },
      { name: "backup", bytes: 9 },
    ],
  });
  const { detail = "", figures } = await monitor();
  assert.match(detail, /feed\D+backup$/);
  assert.equal(figures?.["unusedSlotBytes"], 2 ** 20);

  changeReading({ unusedSlots: [{ name: "feed", bytes: 2 ** 30 }] });
  const { warning = "", degraded } = await monitor();
  assert.match(warning, /feed \(1024 MiB\)/);
  assert.equal(degraded, undefined);
  assert.deepEqual(ran("pg_drop_replication_slot"), dropsOfStart);
});

test("a server whose disk is full is degraded, and keeps its role", async () => {
  for (const role of ["promoted", "running"]) {
    const { world, context, monitor, promote, addPeer, changeReading } = instance();
    await (role === "promoted" ? promote() : spec.start(context()));
    addPeer("node2", role === "promoted" ? "running" : "promoted");
    changeReading({ isStreaming: true, links: [{ node: "node2", offset: 500, isAcknowledging: true }] });
    world.server.freeBytes = (path) => (path === "/data" ? 1e9 : 0);
    await context().state.remove("disk-probe");

    const { state, degraded = "" } = await monitor();
    assert.equal(state, role);
    assert.match(degraded, /\/data\/pg_wal is full/);
  }
});

test("the primary's monitor waits for an outside consumer only if commits do", async () => {
  const isAwaited = async (isAcknowledging: boolean) => {
    const { world, promote, monitor, changeReading, ran } = instance();
    await promote();
    changeReading({ links: [{ node: "pg_recvlogical", offset: 400, isAcknowledging }] });
    world.commands.splice(0);
    await monitor();
    return ran("'isPrimary'").length > 1;
  };
  assert.deepEqual([await isAwaited(false), await isAwaited(true)], [false, true]);
});

test("a demotion closes every connection that delays it, except those of the standbys", async () => {
  const { answers, context, promote, ran } = instance();
  await promote();
  const [ctx, exit] = [context(), deferred()];
  answers.set("SELECT pid FROM", { stdout: "11\n" }).set("pgrep -f", { stdout: "11\n12\n13\n" });
  answers.set("kill ", () => exit.resolve(ctx.daemon.stop()) ?? {});

  await spec.promotion?.demote({ ...ctx, daemon: { ...ctx.daemon, stop: () => exit.promise } });
  assert.deepEqual(ran("kill "), ["kill -TERM 12 13"]);
});

test("a process that has outlived a stray postmaster fails the monitor, and the stop while it lives", async () => {
  const { world, answers, context, monitor, ran } = instance();
  world.files.set("/data/postmaster.pid", "4711\n");
  answers.set("pgrep -x", { stdout: "12\n13\n" }).set("kill ", {});
  world.server.inodes.set("/data", "1").set("/proc/12/cwd", "1").set("/proc/13/cwd", "2");

  assert.ok((await monitor()).failed);
  await assert.rejects(spec.stop(context()), { code: "generic" });
  assert.equal(ran("kill ")[0], "kill -KILL 12");
});

test("only a new resource takes its port from the configuration, and keeps it while the server runs", async () => {
  for (const [siteDefaults, port] of [
    [false, 5432],
    [true, 6000],
  ] as const) {
    const { world, context, monitor, ran } = instance({}, { siteDefaults });
    world.files.set("/data/postgresql.conf", "port = 5999\ninclude 'site.conf'\n#port = 1\n");
    world.files.set("/data/site.conf", "PORT 6000 # ours\n");
    await spec.start(context());
    world.files.delete("/data/site.conf");
    await monitor();
    assert.equal(world.daemon()?.args[3], `${port}`);
    assert.ok(ran("psql").every((line) => line.includes(`port=${port} `)));
  }
});

test("the programs are those of the data's version, wherever the distribution has them", async () => {
  for (const directory of ["/usr/lib/postgresql/16/bin", "/usr/pgsql-16/bin", "/usr/bin"]) {
    const { world, context, ran } = instance();
    world.files.set("/data/PG_VERSION", "16\n");
    for (const installed of [directory, "/usr/lib/postgresql/17/bin"]) world.files.set(`${installed}/postgres`, "");

    const { binaries: _, ...params } = context().params;
    await assert.rejects(spec.start({ ...context(), params }), { code: "not-installed" });
    assert.deepEqual(ran("pg_controldata"), [`${directory}/pg_controldata /data`]);
  }
});

test("a server does not start if its configuration leads to other data", async () => {
  const { world, answers, context } = instance();
  answers.set("-C data_directory", { stdout: "/old\n" });
  await spec.start(context());
  assert.equal(world.daemon()?.program, "sleep");
});

test("paths follow includes, authentication files, certificates and links", async () => {
  const { world, context } = instance({}, { configuration: "/etc/db/main.conf" });
  world.files.set("/etc/db/main.conf", "include_dir 'd'\nhba_file = '/etc/db/hba'\n");
  world.files.set("/etc/db/d/a.conf", "ssl = on\nssl_key_file = 'it''s.key'\ninclude '../main.conf'\n");
  world.files.set("/etc/db/hba", "host all @admins all trust # @nobody\ninclude more\n");
  for (const path of ["/etc/db/d/.b.conf", "/etc/db/d/c.old", "/lib/bitcode", "/lib/hstore.so"])
    world.files.set(path, "");
  world.server.links.set("/data/pg_wal", "/wal");

  const { configuration = [], individual, optional = [], replicated } = (await spec.paths?.(context())) ?? {};
  assert.deepEqual(replicated, ["/data", "/wal"]);
  assert.deepEqual(optional.slice(0, 2), ["/lib/hstore.so", "/share/extension"]);
  assert.deepEqual(individual?.slice(0, 3), ["/data/server.crt", "/data/it's.key", "/data/PG_VERSION"]);
  assert.deepEqual(configuration.toSorted(), [
    "/data/pg_ident.conf",
    ...["admins", "d/a.conf", "hba", "main.conf", "more"].map((name) => `/etc/db/${name}`),
  ]);
});
