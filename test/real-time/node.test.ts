// A real node's priority stays with the node: no service or command inherits it, and no other process is touched.

import assert from "node:assert/strict";
import { execSync, spawn } from "node:child_process";
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { getPriority } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { markOf } from "../../runtime/os/processes/marks.ts";
import { procText } from "../../runtime/os/processes/proc.ts";
import { eventually } from "../eventually.ts";
import { Cluster, configuration, pairs } from "../lab/cluster.ts";
import { prefixedMachines } from "../lab/machine.ts";
import { RemoteNodes } from "../lab/remote-nodes.ts";
import { PRINT_SETTINGS, skip, threadPriorities } from "./scheduling.ts";

const ordinarySettings = execSync(PRINT_SETTINGS, { encoding: "utf8" });

/**
 * Writes a service and an OCF agent that record their settings, and returns their resources. The agent leaves a daemon
 * without a mark behind.
 */
function writeResources(directory: string): string {
  const record = (name: string): string => `cd ${directory}; (${PRINT_SETTINGS}) >$$; mv $$ ${name}.settings`;
  const agent = `case $1 in
    meta-data) echo '<resource-agent name="launcher"><version>1.1</version><parameters/><actions/></resource-agent>';;
    start) ${record("command")}; ulimit -S -x hard; setsid sleep 300 >/dev/null 2>&1 & echo $! >daemon.pid;;
    monitor) test -e ${directory}/daemon.pid || exit 7;;
  esac`;

  const program = join(directory, "service");
  mkdirSync(join(directory, "ocf/test"), { recursive: true });
  writeFileSync(join(directory, "ocf/test/launcher"), `#!/bin/bash\n${agent}\n`, { mode: 0o755 });
  writeFileSync(program, `#!/bin/sh\n${record("service")}; exec sleep 300\n`, { mode: 0o755 });

  return `<primitive id="command" class="ocf" provider="test" type="launcher"/>
    <primitive id="service" class="ocf" provider="systole" type="process">
      <instance_attributes id="parameters">${pairs("service", { program })}</instance_attributes>
    </primitive>`;
}

/** Starts a node behind the command `prefix`, and waits for both resources. */
async function startNode(t: TestContext, prefix: readonly string[], config: { realTimePriority?: boolean } = {}) {
  const cluster = await Cluster.create(t, { nodes: 1, machines: prefixedMachines(() => prefix) });
  const node = cluster.node("n1");
  const resources = writeResources(cluster.directory);
  cluster.configure(node, { agentFolders: [join(cluster.directory, "ocf")], ...config });

  cluster.start(node);
  await cluster.together(node);
  await cluster.give(node, configuration(cluster, { resources, fencing: "", options: { "stonith-enabled": "false" } }));
  await cluster.runs(node, "command");
  await eventually(() => existsSync(join(cluster.directory, "service.settings")), "the service has started");

  const report = await cluster.until("a report", ([first]) => first?.report);
  const read = (name: string): string => readFileSync(join(cluster.directory, name), "utf8");
  return { cluster, node, read, pid: report.node.pid, problem: report.precedenceProblem ?? "" };
}

test("a node with real-time priority", { skip }, async (t) => {
  const foreignProcess = spawn("chrt", ["--fifo", "7", "sleep", "300"], { stdio: "ignore", detached: true });
  t.after(() => foreignProcess.kill("SIGKILL"));

  // On one CPU, a child that had inherited the priority would fork before the node could correct it.
  const cpu = /Cpus_allowed_list:\s+(\d+)/.exec(procText("self/status") ?? "")?.[1] ?? "0";
  const { pid, read } = await startNode(t, ["taskset", "--cpu-list", cpu]);
  await eventually(() => threadPriorities(pid).join() === "10", "all threads have real-time priority");

  await t.test("passes nothing on to what a service forks", () => {
    assert.equal(read("service.settings"), ordinarySettings);
  });

  await t.test("passes nothing on to what an agent's command forks", () => {
    assert.equal(read("command.settings"), ordinarySettings);
  });

  await t.test("marks its agent's daemon, and leaves a foreign real-time process alone", async () => {
    await eventually(() => markOf(Number(read("daemon.pid"))) === markOf(pid), "the daemon is marked");

    assert.ok(foreignProcess.pid !== undefined);
    assert.deepEqual(threadPriorities(foreignProcess.pid), [7]);
    assert.equal(markOf(foreignProcess.pid), markOf("self"));
  });
});

test("a node that is denied real-time priority warns, and does not pass its nice value on", { skip }, async (t) => {
  const prefix = ["nice", "-n", `${-15 - getPriority()}`, "setpriv", "--bounding-set", "-sys_nice"];
  const { cluster, node, pid, read, problem } = await startNode(t, prefix);

  assert.equal(getPriority(pid), -15);
  assert.match(problem, /CAP_SYS_NICE/);
  for (const file of ["service.settings", "command.settings"]) assert.match(read(file), /^0 0 0\n/);
  assert.match(cluster.log(node, 1_000), /"code":"priority-denied"/);

  // Other nodes learn of it from the health check.
  assert.match(JSON.stringify(await cluster.client(node).call("checkup", {})), /CAP_SYS_NICE/);
  assert.equal((await cluster.systole(node, "doctor")).out.match(/CAP_SYS_NICE/g)?.length, 1);
});

test("realTimePriority: false turns it off without a warning, even if the unit grants it", { skip }, async (t) => {
  const { cluster, node, pid, read, problem } = await startNode(t, ["chrt", "--rr", "10"], { realTimePriority: false });

  assert.deepEqual(threadPriorities(pid), [0]);
  assert.equal(getPriority(pid), getPriority());
  for (const file of ["service.settings", "command.settings"]) assert.equal(read(file), ordinarySettings);

  const doctor = await cluster.systole(node, "doctor");
  assert.match(doctor.out, /n1/);
  assert.doesNotMatch(`${problem} ${doctor.out}`, /CAP_SYS_NICE|real-time/);
  assert.match(cluster.log(node, 1_000), /"level":30,.*"code":"ordinary-priority"/);
});

test("the daemon of a remote node has the same priority", { skip }, async (t) => {
  const remotes = await RemoteNodes.create(await Cluster.create(t, { nodes: 1 }));
  const [remote] = remotes.nodes;
  assert.ok(remote);
  await remotes.start(remote);

  const pid = Number(/"code":"started".*"pid":(\d+)/.exec(remotes.machine(remote).log())?.[1]);
  await eventually(() => threadPriorities(pid).join() === "10", "all threads have real-time priority");
});
