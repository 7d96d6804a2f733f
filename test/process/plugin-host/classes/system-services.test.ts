// Tests init scripts and systemd units, with stub programs.
//
// Results are OCF exit codes: 0 success or running, 1 failed, 5 not installed, 7 not running.

import assert from "node:assert/strict";
import { chmodSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { systemServices } from "../../../../runtime/plugin-host/classes/system-services.ts";
import type { AgentCall, AgentOutcome } from "../../../../runtime/services/calls.ts";
import { scriptCalls } from "./script-calls.ts";

const directory = mkdtempSync(join(tmpdir(), "systole-services-"));
after(() => rmSync(directory, { recursive: true, force: true }));
const paths = {
  initScripts: join(directory, "init.d"),
  systemctl: join(directory, "systemctl"),
  runtimeDirectory: join(directory, "systemd"),
};
mkdirSync(paths.initScripts);

function program(path: string, body: string): void {
  writeFileSync(path, `#!/bin/sh\n${body}\n`);
  chmodSync(path, 0o755);
}

/**
 * Installs a fake systemctl whose unit is in this state until a start or a stop. `first` is a branch of its `case` that
 * overrides the others.
 */
function fakeUnit(state: string, first = "none) :"): void {
  const file = join(directory, "unit-state");
  const show = `for name; do :; done; printf "ActiveState=$(cat ${file})\\nId=$name\\n"`;
  const verbs = `show) ${show};; start) echo active > ${file};; stop|reset-failed) echo inactive > ${file}`;
  writeFileSync(file, state);
  program(paths.systemctl, `case $1 in ${first};; ${verbs};; esac`);
}

const classes = systemServices(paths);
const agents = scriptCalls(classes, directory);
let calls = 0;

async function callService(
  kind: string,
  type: string,
  verb: AgentCall["verb"],
  meta = {},
  timeoutMs = 10_000,
): Promise<AgentOutcome> {
  calls += 1;
  const call = { id: calls, resource: { id: `${kind}-${type}`, class: kind, type }, verb, parameters: {}, meta };
  const plan = agents.plan({ ...call, timeoutMs, intervalMs: 0 });
  return await plan.perform(new AbortController().signal).catch((error: unknown) => plan.failed(error));
}

const exit = (code: number, reason = "") => ({ outcome: "exit", code, reason });

test("a dead init script service is not running, whatever it left behind; stopping a stopped one succeeds", async () => {
  program(
    join(paths.initScripts, "web"),
    `case $1 in status) exit 3;; stop) echo "not there" >&2; exit 7;; *) exit 0;; esac`,
  );
  assert.deepEqual(await callService("lsb", "web", "monitor"), exit(7));
  assert.deepEqual(
    [await callService("lsb", "web", "start"), await callService("lsb", "web", "stop")],
    [exit(0), exit(0)],
  );
  program(join(paths.initScripts, "web"), `case $1 in status) exit 0;; *) echo "port 80 is used" >&2; exit 1;; esac`);
  assert.deepEqual(await callService("lsb", "web", "monitor"), exit(0));
  assert.deepEqual(await callService("lsb", "web", "start"), exit(1, "port 80 is used"));
});

test("a systemd unit's state decides the result; a missing systemd is reported", async () => {
  assert.match(JSON.stringify(await callService("systemd", "web", "start")), /does not run systemd/);
  mkdirSync(paths.runtimeDirectory);
  program(paths.systemctl, `echo "$*" >> ${directory}/asked; cat ${directory}/state.txt`);
  for (const [state, code] of [
    ["active\nSubState=running", 0],
    ["reloading", 0],
    ["activating\nSubState=start", 0],
    ["deactivating\nJob=7", 0],
    ["failed\nJob=7", 0],
    ["activating\nSubState=auto-restart", 1],
    ["inactive", 7],
    ["failed", 7],
    ["deactivating", 1],
  ] as const) {
    writeFileSync(join(directory, "state.txt"), `ActiveState=${state}\nMainPID=0\n`);
    const outcome = await callService("systemd", "web", "monitor");
    assert.equal(outcome.outcome === "exit" ? outcome.code : outcome.outcome, code, state);
  }
  fakeUnit("inactive", `start) echo "Access denied" >&2; exit 1`);
  assert.deepEqual(await callService("service", "backup.timer", "start"), exit(1, "Access denied"));
  assert.match(readFileSync(join(directory, "asked"), "utf8"), /^show .*web\.service\n/);

  fakeUnit("inactive\\nLoadState=masked");
  const masked = "web.service is masked on this node. Run: systemctl unmask web.service";
  assert.deepEqual(await callService("systemd", "web", "start"), exit(5, masked));
});

test("systemd is not queried while a unit's main process is alive", async () => {
  const queryLog = join(directory, "looks");
  program(paths.systemctl, `echo look >> ${queryLog}; printf 'ActiveState=active\\nMainPID=${process.pid}\\n'`);
  await callService("systemd", "own", "monitor");
  const afterFirst = readFileSync(queryLog, "utf8");
  for (let poll = 0; poll < 3; poll += 1) assert.deepEqual(await callService("systemd", "own", "monitor"), exit(0));
  assert.equal(readFileSync(queryLog, "utf8"), afterFirst);
});

test("a unit that runs for the cluster is ordered before the node, until it is to stop", async () => {
  const dropIn = join(paths.runtimeDirectory, "db.service.d", "zz-systole.conf");
  fakeUnit("inactive");

  // Log each command with the number of settings that the drop-in has at that moment.
  const log = `[ $1 = show ] || echo "$1 $(cat ${dropIn} 2>/dev/null | grep -c =)" >> ${directory}/order`;
  program(paths.systemctl, `${log}\n${readFileSync(paths.systemctl, "utf8")}`);
  await callService("systemd", "db", "start");
  await callService("systemd", "db", "stop");
  assert.equal(readFileSync(join(directory, "order"), "utf8"), "daemon-reload 3\nstart 3\ndaemon-reload 0\nstop 0\n");
});

test("no name can escape to another path, and nothing is promoted", async () => {
  for (const type of ["../web", "--help", "a/b", ""]) {
    const outcome = await callService("lsb", type, "start");
    assert.deepEqual([outcome.outcome, "code" in outcome && outcome.code], ["error", "not-configured"], type);
  }
  assert.match(JSON.stringify(await callService("lsb", "web", "promote")), /unimplemented/);
});

test("a unit name reaches systemctl intact, colons included", async () => {
  mkdirSync(paths.runtimeDirectory, { recursive: true });
  fakeUnit("active", `stop) echo "$*" > ${directory}/stopped; echo inactive > ${directory}/unit-state`);
  await callService("systemd", "tunnel@db:5432", "stop");
  assert.equal(readFileSync(join(directory, "stopped"), "utf8"), "stop --no-block -- tunnel@db:5432.service\n");
});

test("a probe that a busy systemd has not answered is retried, and is not a failure", async () => {
  const busy = `touch ${directory}/busy; echo "Failed to get properties: Connection timed out" >&2; exit 1`;
  program(paths.systemctl, `[ -e ${directory}/busy ] || { ${busy}; }; echo ActiveState=inactive`);
  assert.deepEqual(await callService("service", "late", "monitor"), exit(7));
});

test("a stop whose result cannot be read is not confirmed, and one whose systemctl fails can be", async () => {
  const lost = `echo "Connection reset by peer" >&2; exit 1`;
  fakeUnit("active", `stop) echo inactive > ${directory}/unit-state; ${lost}`);
  assert.deepEqual(await callService("systemd", "db", "stop"), exit(0));

  fakeUnit("active", `stop) : > ${directory}/unit-state`);
  const outcome = await callService("systemd", "db", "stop", {}, 1_500);
  assert.notDeepEqual(outcome, exit(0));
});

test("a restart counts as running only within the resource's timeouts", async () => {
  fakeUnit("activating\\nJob=7");
  const meta = { systole_placement_restart_timeout: "1" };
  const codes = [];
  for (let poll = 0; poll < 2; poll += 1)
    codes.push((await callService("systemd", "slow", "monitor", meta, 4_000)).code);
  assert.deepEqual(codes, [0, 1]);
});

test("a failed unit is explained with its exit code and the output of that run", async () => {
  const shown = "ActiveState=failed\\nResult=exit-code\\nExecMainCode=1\\nExecMainStatus=3\\nInvocationID=0a1b\\n";
  program(paths.systemctl, `case $1 in show) printf '${shown}';; esac`);
  program(join(directory, "journalctl"), `case "$*" in *_SYSTEMD_INVOCATION_ID=0a1b) echo no licence;; esac`);
  for (const verb of ["monitor", "start"] as const)
    assert.match((await callService("systemd", "shop", verb)).reason ?? "", /exit code 3.*no licence/, verb);

  program(join(directory, "journalctl"), "exec sleep 600");
  assert.match((await callService("systemd", "shop", "monitor")).reason ?? "", /exit code 3\./);
});

test("a unit with a thread that systemd has given up on is not stopped", async () => {
  const shown = "ActiveState=failed\\nResult=timeout\\nControlGroup=/no.slice/stuck.service\\nTasksCurrent=%s\\n";
  program(paths.systemctl, `printf '${shown}' 1`);
  const outcome = await callService("systemd", "stuck", "monitor");
  assert.equal("code" in outcome && outcome.code, 1);

  // The thread ends at the tenth command.
  const log = join(directory, "stuck");
  program(paths.systemctl, `echo >> ${log}; printf '${shown}' $(($(wc -l < ${log}) < 10))`);
  assert.deepEqual(await callService("systemd", "stuck", "stop"), exit(0));
  assert.ok(readFileSync(log, "utf8").length >= 10);
});

test("an alias is watched under the name of its unit", async () => {
  program(paths.systemctl, "printf 'ActiveState=active\\nId=mariadb.service\\n'");
  await callService("systemd", "mysql", "monitor");
  assert.deepEqual(classes.systemd.watchesOf?.("mysql"), [{ unit: "mariadb.service" }]);
});

test("a running unit has the drop-in from when its resource is managed until it is released", async () => {
  program(paths.systemctl, `printf 'ActiveState=active\\nInvocationID=0a\\nMainPID=${process.pid}\\n'`);
  const hasDropInAfter = async (verb: AgentCall["verb"], meta = {}) => {
    await callService("service", "found", verb, meta);
    return existsSync(join(paths.runtimeDirectory, "found.service.d", "zz-systole.conf"));
  };

  assert.equal(await hasDropInAfter("monitor", { systole_placement_unmanaged: "true" }), false);
  assert.equal(await hasDropInAfter("monitor"), true);
  assert.equal(await hasDropInAfter("release"), false);
  assert.equal(await hasDropInAfter("monitor"), true);
});
