// Tests OCF agents with small scripts: their input, the interpretation of their results, and the handling of their
// child processes.

import assert from "node:assert/strict";
import {
  chmodSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import type { AgentCalls } from "../../../../runtime/plugin-host/calls/agents.ts";
import { OcfAgents } from "../../../../runtime/plugin-host/classes/installed-ocf-agents.ts";
import { ocfScripts } from "../../../../runtime/plugin-host/classes/ocf-scripts.ts";
import type { PluginLogLine } from "../../../../runtime/plugin-host/types.ts";
import type { AgentCall, AgentOutcome } from "../../../../runtime/services/calls.ts";
import { eventually } from "../../../eventually.ts";
import { scriptCalls } from "./script-calls.ts";

const directory = mkdtempSync(join(tmpdir(), "systole-scripts-"));
const agents = join(directory, "resource.d");
mkdirSync(join(agents, "lab"), { recursive: true });
/** Processes to kill after the tests. */
const left: number[] = [];
after(() => {
  for (const pid of left) process.kill(pid, "SIGKILL");
  rmSync(directory, { recursive: true, force: true });
});

const logged: PluginLogLine[] = [];
const problems: string[] = [];

/** A new incarnation of the node, which remembers what it has started. */
function newIncarnation(): AgentCalls {
  const installed = new OcfAgents([agents], {});
  return scriptCalls({ ocf: ocfScripts(installed, { HA_SBIN_DIR: "/tools" }) }, directory, {
    log: (line) => logged.push(line),
    onEvent: ({ code }) => problems.push(code),
    onReport: (_, report) => report?.degraded !== undefined && problems.push("degraded"),
  });
}

/** Installs the agent ocf:lab:TYPE, which runs `body` for every action but meta-data. */
function install(type: string, body: string, metadata = ""): void {
  const path = join(agents, "lab", type);
  const about = `<resource-agent name="${type}"><version>1.1</version>${metadata}</resource-agent>`;
  writeFileSync(path, `#!/bin/sh\nif [ "$1" = meta-data ]; then echo '${about}'; exit 0; fi\n${body}\n`);
  chmodSync(path, 0o755);
}

let calls = 0;

function callOf(type: string, verb: AgentCall["verb"], more: Partial<AgentCall> = {}): AgentCall {
  calls += 1;
  const resource = { id: `r-${type}`, class: "ocf", provider: "lab", type };
  return { id: calls, resource, verb, parameters: {}, meta: {}, timeoutMs: 10_000, intervalMs: 0, ...more };
}

async function call(on: AgentCalls, wanted: AgentCall, signal = new AbortController().signal): Promise<AgentOutcome> {
  const plan = on.plan(wanted);
  return await plan.perform(signal).catch((error: unknown) => plan.failed(error));
}

test("an agent receives the action, the named parameters and the operation's metadata", async () => {
  install("heard", `env > ${directory}/heard; echo "$*" >> ${directory}/heard`);
  const parameters = { ip: "a b=c", OCF_CHECK_LEVEL: "10" };
  const meta = { timeout: "7000", on_node: "n1", op_target_rc: "7", notify_type: "post" };
  assert.deepEqual(
    await call(newIncarnation(), callOf("heard", "migrateFrom", { parameters, meta, intervalMs: 5000 })),
    {
      outcome: "exit",
      code: 0,
      reason: "",
      notes: { secret: [] },
    },
  );
  const received = readFileSync(join(directory, "heard"), "utf8").split("\n");
  for (const line of [
    "migrate_from",
    "OCF_RESKEY_ip=a b=c",
    "OCF_CHECK_LEVEL=10",
    "OCF_RESKEY_CRM_meta_timeout=7000",
    "OCF_RESKEY_CRM_meta_interval=5000",
    "OCF_RESKEY_CRM_meta_on_node=n1",
    "OCF_RESKEY_CRM_meta_notify_type=post",
    "OCF_RESOURCE_INSTANCE=r-heard",
    "OCF_RESOURCE_PROVIDER=lab",
    "OCF_RA_VERSION_MAJOR=1",
    "HA_SBIN_DIR=/tools",
    "SYSTOLE_NODE=n1",
  ])
    assert.ok(received.includes(line), line);
  assert.ok(!received.some((line) => line.includes("op_target_rc")));
});

test("the exit code is the result, with the agent's last exit reason and without its secrets", async () => {
  const secret = `<parameters><parameter name="key" private="1"/></parameters>`;
  install(
    "says",
    `echo "ocf-exit-reason:first" >&2; echo "x ocf-exit-reason:bad key $OCF_RESKEY_key" >&2; exit $OCF_RESKEY_code`,
    secret,
  );
  install("tells", 'echo "command failed: mysql --password=$OCF_RESKEY_replication_passwd" >&2; exit 1');
  install("mumbles", "echo first >&2; echo 'no such disk' >&2; exit 5");
  const parameters = { code: "190", key: "hunter2" };
  const result = await call(newIncarnation(), callOf("says", "monitor", { parameters }));
  assert.deepEqual(result, { outcome: "exit", code: 190, reason: "bad key ******", notes: { secret: ["key"] } });
  const failure = await call(
    newIncarnation(),
    callOf("tells", "start", { parameters: { replication_passwd: "hunter2" } }),
  );
  assert.equal(
    failure.reason,
    "command failed: mysql --password=******",
    "a password, though the agent does not say so",
  );
  assert.ok(!JSON.stringify(logged).includes("hunter2"));
  const mumbled = await call(newIncarnation(), callOf("mumbles", "start"));
  assert.deepEqual(mumbled, { outcome: "exit", code: 5, reason: "no such disk", notes: { secret: [] } });
});

test("a resource is stopped as it was started, also in the node's next incarnation", async () => {
  install("kept", `echo "$1 $OCF_RESKEY_port" >> ${directory}/kept`);
  await call(newIncarnation(), callOf("kept", "start", { parameters: { port: "1" } }));
  const next = newIncarnation();
  const changed = { parameters: { port: "2" } };
  const other = {
    ...callOf("kept", "stop", changed),
    resource: { id: "r-kept", class: "ocf", provider: "systole", type: "dummy" },
  };
  await call(next, callOf("kept", "monitor", changed));
  await call(next, other);
  await call(next, callOf("kept", "stop", changed));
  assert.deepEqual(readFileSync(join(directory, "kept"), "utf8").trim().split("\n"), [
    "start 1",
    "monitor 1",
    "stop 1",
    "stop 2",
  ]);
});

test("a probe finds a resource that was started with other parameters, and names them", async () => {
  const file = `${directory}/address-$OCF_RESKEY_ip`;
  install("address", `case $1 in start) touch ${file};; stop) rm ${file};; *) [ -e ${file} ] || exit 7;; esac`);
  const secret = join(directory, "secret");
  writeFileSync(secret, "one");
  const parameters = { ip: "1", key: `secret:file:${secret}` };
  /** Returns the monitor's exit code, and the outdated parameters with which the service runs, if any. */
  const probe = async (more: Partial<AgentCall>, node = newIncarnation()) => {
    const outcome = await call(node, callOf("address", "monitor", more));
    return ["code" in outcome && outcome.code, outcome.outdated];
  };
  await call(newIncarnation(), callOf("address", "start", { parameters }));
  writeFileSync(secret, "two");
  assert.deepEqual(await probe({ parameters }), [0, undefined], "a new secret is no change");
  assert.deepEqual(await probe({ parameters: { ...parameters, more: "x" } }), [0, { parameters }]);
  rmSync(secret);
  const node = newIncarnation();
  assert.deepEqual(await probe({ parameters: { ip: "2" } }, node), [0, { parameters }], "another address");
  await call(node, callOf("address", "stop", { parameters: { ip: "2" } }));
  assert.deepEqual(await probe({ parameters: { ip: "2" } }), [7, undefined]);
});

test("each call reads the secret; a missing one is reported, and the service is stopped with its last value", async () => {
  const [file, heard, secret] = ["login", "login-calls", "login-secret"].map((name) => join(directory, name));
  assert.ok(file && heard && secret);
  const act = `case $1 in start) touch ${file};; stop) rm ${file};; *) [ -e ${file} ] || exit 7;; esac`;
  install("login", `echo "$1 $OCF_RESKEY_key" >> ${heard}; ${act}`);
  const node = newIncarnation();
  const login = (verb: AgentCall["verb"], intervalMs = 0) =>
    call(node, callOf("login", verb, { parameters: { key: `secret:file:${secret}` }, intervalMs }));

  writeFileSync(secret, "one");
  await login("start");
  writeFileSync(secret, "two");
  await login("monitor", 1000);

  rmSync(secret);
  problems.length = 0;
  await login("monitor", 1000);
  await login("stop");
  assert.deepEqual(problems, ["secret-missing", "degraded"]);
  assert.equal(readFileSync(heard, "utf8"), "start one\nmonitor two\nmonitor two\nstop two\nmonitor two\n");

  const start = await login("start");
  assert.ok(start.outcome === "error" && start.code === "not-installed");
});

for (const [earlier, code] of Object.entries({ stopped: 7, failed: 1 })) {
  test(`a service restarted by hand with new parameters is stopped with those, if the old ones read ${earlier}`, async () => {
    const type = `by-hand-${earlier}`;
    const file = `${directory}/${type}-$OCF_RESKEY_name`;
    install(type, `case $1 in start) touch ${file};; stop) rm -f ${file};; *) [ -e ${file} ] || exit ${code};; esac`);
    const [old, fresh] = [{ name: "old" }, { name: "new" }];
    await call(newIncarnation(), callOf(type, "start", { parameters: old }));
    renameSync(join(directory, `${type}-old`), join(directory, `${type}-new`));
    const probe = await call(newIncarnation(), callOf(type, "monitor", { parameters: fresh }));
    assert.deepEqual(
      ["code" in probe && probe.code, probe.outdated],
      [0, code === 7 ? undefined : { parameters: old }],
    );
    await call(newIncarnation(), callOf(type, "stop"));
    assert.equal(existsSync(join(directory, `${type}-new`)), false);
  });
}

test("a stop spares another service that runs with the new parameters", async () => {
  const file = `${directory}/swap-$OCF_RESKEY_name`;
  install("swap", `case $1 in start) touch ${file};; stop) rm -f ${file};; *) [ -e ${file} ] || exit 7;; esac`);
  await call(newIncarnation(), callOf("swap", "start", { parameters: { name: "own" } }));
  writeFileSync(join(directory, "swap-other"), "");
  for (const verb of ["monitor", "stop"] as const)
    await call(newIncarnation(), callOf("swap", verb, { parameters: { name: "other" } }));
  assert.deepEqual([existsSync(join(directory, "swap-own")), existsSync(join(directory, "swap-other"))], [false, true]);
});

test("an agent that times out is killed with its descendants; processes left by a start survive", async () => {
  const pids = join(directory, "pids");
  install("slow", `echo "still waiting" >&2; sleep 1000 & echo $! > ${pids}; sleep 1000`);
  const controller = new AbortController();
  const outcome = call(newIncarnation(), callOf("slow", "start"), controller.signal);
  await eventually(() => existsSync(pids) && readFileSync(pids, "utf8") !== "", "the agent writes its pids");
  controller.abort(new Error("late"));
  assert.equal((await outcome).outcome, "unknown");
  const isThere = (pid: number): boolean => !/^State:\tZ/m.test(readStatus(pid));
  // A killed process closes its output before it becomes a zombie.
  await eventually(() => !isThere(Number(readFileSync(pids, "utf8"))), "the agent's child is killed");
  assert.ok(logged.some(({ text, level }) => text.includes("still waiting") && level === "warn"));
  install("leaves", `setsid sleep 1000 > /dev/null 2>&1 & echo $! > ${pids}`);
  assert.equal((await call(newIncarnation(), callOf("leaves", "start"))).outcome, "exit");
  const service = Number(readFileSync(pids, "utf8"));
  left.push(service);
  assert.ok(isThere(service));
});

function readStatus(pid: number): string {
  try {
    return readFileSync(`/proc/${pid}/status`, "utf8");
  } catch {
    return "State:\tZ";
  }
}

test("a missing agent is not installed, and needs no stop if it was never started", async () => {
  install("there", "exit 0");
  const outcome = await call(newIncarnation(), callOf("ther", "monitor"));
  assert.ok(outcome.outcome === "error" && outcome.code === "not-installed");
  assert.match(outcome.reason, /ocf:lab:ther is not installed on this node\. Did you mean "there"\? .*agentFolders/);
  assert.equal((await call(newIncarnation(), callOf("ther", "stop"))).outcome, "state");
  const outside = callOf("..", "start");
  assert.equal((await call(newIncarnation(), outside)).outcome, "error");
  chmodSync(join(agents, "lab", "there"), 0o777);
  const writable = await call(newIncarnation(), callOf("there", "start"));
  assert.ok(writable.outcome === "error" && writable.code === "privileges");
});

test("changed parameters are reloaded by the agent's reload action", async () => {
  const reloadable = `<parameters><parameter name="a" reloadable="1"/><parameter name="b"/></parameters>`;
  install("new", `echo "$1" > ${directory}/reloaded`, `${reloadable}<actions><action name="reload-agent"/></actions>`);
  const outcome = await call(newIncarnation(), callOf("new", "reload"));
  assert.deepEqual(outcome.notes, { secret: [], restart: ["b"] });
  assert.equal(readFileSync(join(directory, "reloaded"), "utf8"), "reload-agent\n");
});
