// Runs the agent mariadb through the conformance kit, and tests behaviour that neither the kit nor the test with a real
// server covers.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { SystemCalls } from "systole/sdk";
import { createFakeWorld, type FakeRecord, type ScriptedRun, testResourceAgent } from "systole/sdk/testing";
import mariadb from "../../plugins/agents/mariadb.ts";
import { mariadbService } from "./mariadb-fake.ts";
import { showProcess } from "./process-fake.ts";
import { SOME_FILE, withSystemCalls } from "./system-calls-fake.ts";

const { spec } = mariadb;
const PARAMETERS = {
  dataDirectory: "/srv/db",
  configuration: "/etc/my.cnf",
  socket: "/run/db.sock",
  siteDefaults: false,
  user: "mysql",
  program: "mariadbd",
};

testResourceAgent(mariadb, { world: mariadbService });

function worldWith(
  commands: Readonly<Record<string, ScriptedRun>>,
  record: FakeRecord = {},
  calls: Partial<SystemCalls> = {},
) {
  const world = createFakeWorld({
    record,
    commands: {
      mariadbd: () => ({}),
      pgrep: () => ({ code: 1 }),
      "mariadb-admin": () => ({ code: 1 }),
      ...commands,
    },
    files: { "/etc/my.cnf": "", "/srv/db/mysql/db.frm": "", "/srv/copy/mysql/db.frm": "" },
  });
  return withSystemCalls(world, () => ({ canAccess: async () => true, ...calls }));
}

test("a server on other data keeps its socket and its life", async () => {
  const world = worldWith({
    pgrep: () => ({ stdout: "77\n" }),
    "mariadb-admin": () => ({ stdout: "mysqld is alive\n" }),
  });
  showProcess(world, 77, { command: ["mariadbd"] });

  assert.equal(await spec.monitor(world.context(PARAMETERS)), "stopped");
  await assert.rejects(spec.start(world.context(PARAMETERS)), /\/run\/db\.sock/);
  await spec.stop(world.context(PARAMETERS));
  assert.equal(world.processes.length, 1);
});

test("the preflight refuses an invalid value, and leaves an unknown option open", async () => {
  const verdict = async (code: number, error: string) => {
    const world = worldWith({
      mariadbd: (args) => (args.includes("--help") ? { code, stderr: `2026-01-01 0:00:00 0 [ERROR] ${error}\n` } : {}),
    });
    return Object.keys((await spec.preflight?.(world.context(PARAMETERS))) ?? {})[0];
  };

  assert.equal(await verdict(0, "Unknown suffix 'x' used for variable 'innodb-buffer-pool-size'"), "notReady");
  assert.equal(await verdict(7, "mariadbd: unknown variable 'server_audit_logging=1'"), "unknown");
});

test("the preflight needs each directory to which the server writes, except the one that a start creates", async () => {
  const missing = async (row: string, denied: string) => {
    const world = worldWith(
      {
        mariadbd: () => ({ stdout: `aria-log-dir-path   /nonexistent/\nlog-bin-index   (No default value)\n${row}\n` }),
      },
      {},
      {
        canAccess: async (path, access) => !(access === "write" && path === denied) && !path.startsWith("/nonexistent"),
      },
    );
    const result = await spec.preflight?.(world.context({ ...PARAMETERS, socket: "/run/db/socket" }));
    return typeof result === "object" && "notReady" in result ? result.path : result;
  };

  for (const [row, path] of [
    ["", "/srv/db"],
    ["", "/srv/db/mysql"],
    ["log-bin   /srv/binary logs/db", "/srv/binary logs"],
    ["pid-file   /run/other/pid", "/run/other"],
    ["tmpdir   /tmp:/scratch", "/scratch"],
  ] as const)
    assert.equal(await missing(row, path), path);
  assert.equal(await missing("pid-file   /var/run/db/pid", "/var/run/db"), "ready");
});

/** Parameters that leave the data directory, the option file and the socket to the agent. */
const OMITTED = { user: "mysql", program: "mariadbd", siteDefaults: true };

/** A `mariadbd` that prints these options as those of its option files. */
function printing(options: string): ScriptedRun {
  return () => ({ stdout: `mariadbd would have been started with the following arguments:\n${options} \n` });
}

test("datadir counts only with siteDefaults, and never against the parameter", async () => {
  const world = worldWith({ mariadbd: printing("--datadir=/first --datadir=/srv/my site/") });
  const dataOf = async (params: object) => (await spec.paths?.(world.context({ ...OMITTED, ...params })))?.data;

  assert.deepEqual(await dataOf({}), ["/srv/my site"]);
  assert.deepEqual(await dataOf({ siteDefaults: false }), ["/var/lib/mysql"]);
  assert.deepEqual(await dataOf({ dataDirectory: "/srv/db" }), ["/srv/db"]);
});

test("the paths of a server on RHEL include its logs, keys, included files and external tables", async () => {
  const options = `--datadir=/srv/db --log_bin=/logs/bin --relay-log=/off/r --skip-relay-log --innodb_undo_directory=../undo --loose-file_key_management_filename=/etc/keys --file-key-management-filekey=hunter2`;
  const world = createFakeWorld({
    commands: { "/usr/libexec/mariadbd": printing(options), find: () => ({}), grep: () => ({ stdout: "/far/t.ibd" }) },
    files: {
      "/usr/libexec/mariadbd": "",
      "/etc/my.cnf": "!includedir /etc/my.cnf.d\n",
      "/etc/my.cnf.d/a.cnf": "!include /etc/my.cnf\n",
      "/etc/my.cnf.d/a.cnf.rpmnew": "",
    },
  });

  assert.deepEqual(await spec.paths?.(world.context(OMITTED)), {
    dataUser: "mysql",
    programs: ["/usr/libexec/mariadbd"],
    configuration: ["/etc/my.cnf", "/etc/my.cnf.d/a.cnf", "/etc/keys"],
    data: ["/srv/db", "/logs", "/srv/undo", "/far"],
  });
});

test("without its option file, a stop does not take the server on the default directory for its own", async () => {
  const world = worldWith(
    { mariadbd: () => ({ code: 1 }), pgrep: () => ({ stdout: "77\n" }) },
    {},
    { status: async () => SOME_FILE },
  );
  showProcess(world, 77, { command: ["mariadbd"] });

  await spec.stop(world.context(OMITTED));
  assert.equal(world.processes.length, 1);
});

test("a server is degraded if it does not listen on its virtual IP, or only its own node can find its binary log", async () => {
  const isHealthy = async (host: string, options = "", virtualIps = ["192.0.2.10"]) => {
    const world = worldWith({
      mariadbd: printing(options),
      "mariadb-admin": () => ({ stdout: "mysqld is alive\n" }),
      ss: () => ({ stdout: host && `LISTEN 0 80 ${host}:3306 *:* users:(("mariadbd",pid=${pid},fd=20))\n` }),
    });
    const placement = { isExcluded: false, isUnmanaged: false, virtualIps };
    const ctx = { ...world.context(PARAMETERS), placement };
    const { pid }: { pid: number } = await ctx.daemon.start("mariadbd");
    return (await spec.monitor(ctx)) === "running";
  };

  for (const host of ["127.0.0.1", "", "192.0.2.1", "[::]"])
    assert.deepEqual([await isHealthy(host), await isHealthy(host, "", [])], [false, true], host);
  for (const host of ["0.0.0.0", "192.0.2.10", "[2001:db8::a]"])
    assert.ok(await isHealthy(host, "", ["192.0.2.10", "2001:DB8:0::A"]), host);
  assert.deepEqual([await isHealthy("*", "--log-bin"), await isHealthy("*", "--log-bin=db")], [false, true]);
});

/** A node whose server answers once it is started. */
function nodeWith(
  datadir: string,
  record: FakeRecord,
  commands: Readonly<Record<string, ScriptedRun>> = {},
  calls: Partial<SystemCalls> = {},
) {
  const admin: ScriptedRun = () => (world.daemon() ? { stdout: "mysqld is alive\n" } : { code: 1 });
  const world = worldWith(
    { mariadbd: printing(`--datadir=${datadir}`), "mariadb-admin": admin, ...commands },
    record,
    calls,
  );
  return (params: object = {}) => world.context({ ...OMITTED, ...params });
}

test("only the parameter changes the data directory, which is recorded as soon as there is quorum", async () => {
  const record: FakeRecord = { value: "of another agent", fault: "no-quorum" };
  const [first, second] = [nodeWith("/srv/db", record), nodeWith("/srv/copy", record)];
  await spec.start(first());
  assert.equal(await spec.monitor(first()), "running");
  record.fault = undefined;
  await spec.monitor(first());
  await spec.stop(first());

  await assert.rejects(spec.start(second()), /\/srv\/db.*\/srv\/copy/);
  assert.match(JSON.stringify(await spec.preflight?.(second())), /notReady.*\/srv\/db/);
  assert.deepEqual((await spec.paths?.(second()))?.data, ["/srv/db"]);

  await spec.start(second({ dataDirectory: "/srv/copy" }));
  await spec.monitor(second({ dataDirectory: "/srv/copy" }));
  await assert.rejects(spec.start(first()), /\/srv\/copy.*\/srv\/db/);
});

/** A `mariadbd` whose built-in data directory is /srv/db, and whose option file has these options. */
function builtForSrv(options = ""): ScriptedRun {
  return (args, ...rest) => {
    if (!args.includes("--no-defaults")) return printing(options)(args, ...rest);
    return { stdout: `datadir     ${args.includes("--basedir=/opt/db") ? "/opt/db/data" : "/srv/db"}/\n` };
  };
}

test("without datadir, a new resource takes the server's directory, and an existing one keeps its own", async () => {
  const dataOf = async (mariadbd: ScriptedRun, used?: string, params: object = {}) => {
    const record = used === undefined ? {} : { value: JSON.stringify({ dataDirectory: used }) };
    return (await spec.paths?.(nodeWith("", record, { mariadbd })(params)))?.data;
  };

  assert.deepEqual(await dataOf(builtForSrv()), ["/srv/db"]);
  assert.deepEqual(await dataOf(builtForSrv("--basedir=/opt/db")), ["/opt/db/data"]);
  assert.deepEqual(await dataOf(builtForSrv(), undefined, { siteDefaults: false }), ["/var/lib/mysql"]);
  assert.deepEqual(await dataOf(builtForSrv(), "/var/lib/mysql"), ["/var/lib/mysql"]);
  assert.deepEqual(await dataOf(printing("")), [], "a server that does not tell");
});

test("an existing resource starts on the fixed default, but not on a built-in directory that has changed", async () => {
  const startedOn = async (used: string) => {
    const record = { value: JSON.stringify({ dataDirectory: used }) };
    const admin: ScriptedRun = () => (world.daemon() ? { stdout: "mysqld is alive\n" } : { code: 1 });
    const world = worldWith({ mariadbd: builtForSrv(), "mariadb-admin": admin }, record);
    world.files.set("/var/lib/mysql/mysql/db.frm", "");
    await spec.start(world.context(OMITTED));
    return world.daemon()?.args.find((argument) => argument.startsWith("--datadir"));
  };

  assert.equal(await startedOn("/var/lib/mysql"), "--datadir=/var/lib/mysql");
  assert.equal(await startedOn("/srv/db"), "--datadir=/srv/db");
  await assert.rejects(startedOn("/srv/copy"), /\/srv\/copy.*\/srv\/db/);
});

test("a binary log is synced at each commit, unless the option file decides that", async () => {
  for (const [options, isSynced] of [
    ["--log_bin=db-bin", true],
    ["--log-bin", true],
    ["--log_bin=db-bin --sync_binlog=0", false],
    ["--log_bin=db-bin --loose-sync-binlog=100", false],
    ["--log_bin=db-bin --skip-log-bin", false],
  ] as const) {
    const admin: ScriptedRun = () => (world.daemon() ? { stdout: "mysqld is alive\n" } : { code: 1 });
    const world = worldWith({ mariadbd: printing(options), "mariadb-admin": admin });
    await spec.start(world.context(PARAMETERS));
    assert.equal(world.daemon()?.args.includes("--sync-binlog=1"), isSynced, options);
  }
});

test("I/O errors degrade a server and then fail it, also below external tables; other errors are harmless", async (t) => {
  let nowMs = 0;
  t.mock.method(Date, "now", () => nowMs);
  // The results of two monitors, 10 s apart, while writes to `path` fail with this error.
  const findings = async (path: string, systemCode: string) => {
    const context = nodeWith(
      "/srv/db",
      {},
      {
        find: () => ({ stdout: "/srv/db/d/t.MAD\t/aria/t.MAD\n" }),
        grep: () => ({ stdout: "/innodb/d/t.ibd\n" }),
      },
      { probeWrites: async (paths) => (paths.includes(path) ? [{ path, step: "touch", systemCode }] : []) },
    );
    await spec.start(context());

    const monitor = async () => {
      nowMs += 10_000;
      const report = await spec.monitor(context());
      return typeof report === "string" ? report : "state" in report ? report.detail : "failed";
    };
    return [await monitor(), await monitor()];
  };

  assert.deepEqual(await findings("/srv/db", "EIO"), ["disk fails", "failed"]);
  for (const path of ["/aria", "/innodb/d"]) assert.deepEqual(await findings(path, "EIO"), ["running", "disk fails"]);
  for (const error of ["ENOSPC", "ENOENT", "EACCES", "EROFS"])
    assert.deepEqual(await findings("/srv/db", error), ["running", "running"]);
});
