// The agent mariadb: its kit, and behaviour that neither the kit nor the test with a real server covers.

import assert from "node:assert/strict";
import { test } from "node:test";
import { createFakeWorld, type ScriptedRun, testResourceAgent } from "systole/sdk/testing";
import mariadb from "../../plugins/agents/mariadb.ts";
import { mariadbService } from "./mariadb-fake.ts";
import { showProcess } from "./process-fake.ts";

const { spec } = mariadb;
const PARAMETERS = {
  dataDirectory: "/srv/db",
  configuration: "/etc/my.cnf",
  socket: "/run/db.sock",
  user: "mysql",
  program: "mariadbd",
};

testResourceAgent(mariadb, { edition: 2, world: mariadbService });

function worldWith(commands: Readonly<Record<string, ScriptedRun>>) {
  return createFakeWorld({
    commands: { pgrep: () => ({ code: 1 }), "mariadb-admin": () => ({ code: 1 }), ...commands },
    files: { "/etc/my.cnf": "", "/srv/db/mysql/db.frm": "" },
  });
}

test("a server on other data keeps its socket and its life", async () => {
  const world = worldWith({
    pgrep: () => ({ stdout: "77\n" }),
    test: () => ({ code: 1 }),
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
    const world = worldWith({ mariadbd: () => ({ code, stderr: `2026-01-01 0:00:00 0 [ERROR] ${error}\n` }) });
    return Object.keys((await spec.preflight?.(world.context(PARAMETERS))) ?? {})[0];
  };

  assert.equal(await verdict(0, "Unknown suffix 'x' used for variable 'innodb-buffer-pool-size'"), "notReady");
  assert.equal(await verdict(7, "mariadbd: unknown variable 'server_audit_logging=1'"), "unknown");
});

test("the preflight needs each directory to which the server writes, except the one that a start creates", async () => {
  const missing = async (row: string, denied: string) => {
    const world = worldWith({
      mariadbd: () => ({ stdout: `aria-log-dir-path   /nonexistent/\nlog-bin-index   (No default value)\n${row}\n` }),
      test: ([, path = ""]) => ({ code: path === denied || path.startsWith("/nonexistent") ? 1 : 0 }),
    });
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
