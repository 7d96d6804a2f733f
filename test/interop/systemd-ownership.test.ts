// Tests which processes belong to a service, with real processes: each way to launch a worker, beside each neighbour on
// the standby, through a crash of the node during the start, a restart of the node, a stop and a move. After a stop
// nothing of ours is left, no bystander gets a signal, and no node is fenced. All cases share one cluster.
//
// ownership/cases.ts has the launches and the neighbours. A neighbour is a similar process that the cluster has not
// started; a bystander is a neighbour that must survive. A worker belongs to a daemon (an agent of `defineDaemon`) or
// to a script (an OCF agent). No start finishes until `openGate`, except that of the script "finished". The modes are
// `groups` (control groups), `pam` (the same, with logind) and `fallback` (no control groups).

import assert from "node:assert/strict";
import { test } from "node:test";
import { runsOn } from "../../runtime/cli/demo/operator.ts";
import { eventually } from "../eventually.ts";
import { type ClusterNode, PROGRAM } from "../lab/cluster.ts";
import { SYSTEMD, UNIT } from "../lab/machines/systemd.ts";
import { requires } from "../lab/requires.ts";
import { LATEST_RELEASE, releaseMissing, releaseProgram } from "../releases.ts";
import { LAUNCHES, type Launch, type Mode, NEIGHBOURS } from "./ownership/cases.ts";
import { Site } from "./ownership/site.ts";

const PROGRAMS = { perl: "perl-base", npm: "npm", ps: "procps", runuser: "util-linux" };
const LOGIND = { "dbus-daemon": "dbus", "/usr/share/pam-configs/systemd": "libpam-systemd" };
const FIRST_PORT = 7000;

const launchesOf = (mode: Mode) => LAUNCHES.filter(({ missedIn }) => !missedIn?.includes(mode));

function addDaemons(site: Site, mode: Mode, neighbours = NEIGHBOURS) {
  const cases = launchesOf(mode).flatMap((launch) => neighbours.map((neighbour) => ({ launch, neighbour })));
  return cases.map(({ launch, neighbour }, index) => {
    const [id, port] = [`${launch.name}-${neighbour.name}`, FIRST_PORT + index];
    site.addDaemon(id, launch, port);
    return { id, port, launch, neighbour };
  });
}
type Daemons = ReturnType<typeof addDaemons>;
type NeighbourCase = Pick<Daemons[number], "id" | "port" | "neighbour">;

/**
 * Adds the scripts whose start the crash interrupts, and returns their ids. The first process of a script either
 * "lives" on after the crash, or "ends" with the node.
 */
function addScripts(site: Site, mode: Mode): string[] {
  const ending = launchesOf(mode);
  // A node runs at most 32 operations at once.
  const lasting = ending.slice(0, 3);

  const add = (first: "lives" | "ends") => (launch: Launch) => {
    const id = `script-${launch.name}-${first}`;
    site.addScript(id, launch, first);
    return id;
  };
  return [...lasting.map(add("lives")), ...ending.map(add("ends"))];
}

/** Starts the neighbour of each case on that node. Resolves with the bystanders among them. */
async function startNeighbours(site: Site, node: ClusterNode, cases: readonly NeighbourCase[]) {
  const before = site.workers(node).map(({ pid }) => pid);
  const started = () => site.workers(node).filter(({ pid }) => !before.includes(pid));

  const commands = cases.flatMap(
    ({ id, port, neighbour }) =>
      neighbour.command?.(`${site.directory}/worker ${id} ${port}`, port, site.directory) ?? [],
  );
  await site.cluster.sh(node, commands.map((command) => `UNGATED=1 setsid -f ${command} &>/dev/null`).join("\n"));
  await eventually(() => started().length === commands.length, "the neighbours run");

  const ports = cases.filter(({ neighbour }) => neighbour.isBystander).map(({ port }) => port);
  return started().filter(({ port }) => ports.includes(port));
}

/** Waits until the cluster is idle, and each resource runs on that node, or on none. */
async function settled({ cluster }: Site, ids: readonly string[], on: string | undefined): Promise<void> {
  const state = () => cluster.nodes.map((node) => cluster.log(node, 25)).join("\n");
  const isSettled = () => {
    const fault = cluster.watch.events.find(({ code }) => code === "stop-failed" || code === "fence-begins");
    if (fault !== undefined) throw new Error(`A stop has failed, or a node is fenced: ${JSON.stringify(fault)}`);

    const statuses = cluster.nodes.map((node) => cluster.status(node));
    const misplaced = ids.filter((id) => statuses.some((status) => !status || runsOn(status.resources, id) !== on));
    assert.deepEqual(misplaced, []);
    return cluster.watch.reports().every(({ report }) => report.transition === undefined);
  };
  await eventually(isSettled, `the resources run on ${on ?? "no node"}`, { state });
}

const namesOn = (site: Site, node: ClusterNode) =>
  site
    .workers(node)
    .map(({ name }) => name)
    .sort();

async function untilEqual(names: () => readonly string[], expected: readonly string[], what: string): Promise<void> {
  await eventually(() => {
    assert.deepEqual(names(), [...expected].sort());
    return true;
  }, what);
}

/** The name of each process that these daemons have when they run once. */
const runningOnce = (daemons: Daemons) =>
  daemons.flatMap(({ id, launch }) => Array<string>(launch.processes ?? 1).fill(id));

/** Bystanders for a start that has begun: the same commands in containers, and those of the scripts by hand too. */
function lookalikes(daemons: Daemons, scripts: readonly string[]): NeighbourCase[] {
  const neighbours = NEIGHBOURS.filter(({ name }) => name !== "alone");
  const containers = neighbours.filter(({ name }) => name === "container");
  return [
    ...daemons.flatMap(({ id, port }) => containers.map((neighbour) => ({ id, port, neighbour }))),
    ...scripts.flatMap((id) => neighbours.map((neighbour) => ({ id, port: 0, neighbour }))),
  ];
}

/**
 * Kills the node's process while the starts wait at the gate. Resolves with the bystanders, which appear during the
 * starts.
 */
async function crashDuringStart(site: Site, node: ClusterNode, daemons: Daemons, scripts: readonly string[]) {
  const { cluster } = site;
  const starting = [...daemons.map(({ id }) => id), "finished"];
  await site.place({ on: "n1", hasFencing: false });
  await untilEqual(() => namesOn(site, node), [...starting, ...scripts], "all starts have begun");
  await eventually(() => runsOn(cluster.status(node)?.resources ?? [], "finished"), "one script has finished");

  const interrupted = site.workers(node).filter(({ name }) => scripts.includes(name));
  const bystanders = await startNeighbours(site, node, lookalikes(daemons, scripts));
  cluster.machine(node).run("kill", "-KILL", site.mainPid(node));
  await eventually(() => cluster.log(node, 200).includes("program-interrupted"), "the next node process runs");

  const pids = site.workers(node).map(({ pid }) => pid);
  assert.deepEqual(
    interrupted.filter(({ pid }) => pids.includes(pid)),
    [],
    "unfinished scripts have left nothing",
  );
  return bystanders;
}

for (const mode of ["groups", "pam", "fallback"] as const) {
  const skip = requires(...SYSTEMD, PROGRAMS, mode === "pam" ? LOGIND : {});

  test(`${mode}: a crash of the node ends unfinished scripts, and starts no daemon twice`, { skip }, async (t) => {
    const site = await Site.start(t, mode, { nodes: 1 });
    const node = site.cluster.node("n1");
    const daemons = addDaemons(site, mode, NEIGHBOURS.slice(0, 1));
    const ids = daemons.map(({ id }) => id);
    const scripts = addScripts(site, mode);
    site.addScript("finished", { name: "setsid", script: "" }, "finishes");

    const bystanders = await crashDuringStart(site, node, daemons, scripts);
    const isBystander = (worker: { pid: number }) => bystanders.some(({ pid }) => pid === worker.pid);
    site.openGate();
    await settled(site, [...ids, ...scripts], "n1");
    // A script that began again before the gate opened has launched another worker.
    const workers = () =>
      site
        .workers(node)
        .flatMap((worker) => (isBystander(worker) || scripts.includes(worker.name) ? [] : worker.name))
        .sort();
    await untilEqual(workers, [...runningOnce(daemons), "finished"], "each runs once");

    await site.place({});
    await settled(site, [...ids, ...scripts, "finished"], undefined);
    assert.deepEqual(workers(), ["finished"], "only what a finished script has left is alive");
    assert.deepEqual(site.workers(node).filter(isBystander), bystanders, "all bystanders live");
  });

  test(`${mode}: a stop and a move leave nothing of ours, and spare all bystanders`, { skip }, async (t) => {
    const site = await Site.start(t, mode);
    const { cluster } = site;
    const [active, standby] = [cluster.node("n1"), cluster.node("n2")];
    const daemons = addDaemons(site, mode);
    const ids = daemons.map(({ id }) => id);
    const bystanders = await startNeighbours(site, standby, daemons);
    const { out } = await cluster.systole(active, "doctor", "--json");
    assert.equal(out.includes("by marks"), mode === "fallback", "doctor names the fallback");

    site.openGate();
    await site.place({ on: "n1" });
    await settled(site, ids, "n1");
    await untilEqual(() => namesOn(site, active), runningOnce(daemons), "each runs once");
    assert.equal(site.groups(active).length, mode === "fallback" ? 0 : ids.length, "each daemon has a group");
    const started = site.workers(active);

    await site.restart(active);
    await settled(site, ids, "n1");
    assert.deepEqual(site.workers(active), started, "the restart of the node keeps the services");

    const alone = daemons.filter(({ neighbour }) => neighbour.name === "alone").map(({ id }) => id);
    await site.place({ on: "n2" });
    await settled(site, alone, "n2");
    assert.deepEqual(site.workers(active), [], "the move leaves nothing");

    await site.place({});
    await settled(site, ids, undefined);
    // A copy that was started by hand is stopped only if the agent can prove that it is the service. Only "exec-copy"
    // must be.
    const unproven = daemons.filter(({ id, neighbour }) => neighbour.name === "copy" && id !== "exec-copy");
    const left = site.workers(standby).filter(({ name }) => !unproven.some(({ id }) => id === name));
    assert.deepEqual(left, bystanders, "the stop leaves exactly the bystanders");
    for (const node of cluster.nodes) await eventually(() => site.groups(node).length === 0, "the groups are removed");
  });
}

test("daemons of the previous release are adopted without a restart, and stopped completely", {
  skip: requires(...SYSTEMD, PROGRAMS) || releaseMissing(LATEST_RELEASE),
}, async (t) => {
  const previous = releaseProgram(LATEST_RELEASE);
  const site = await Site.start(t, "groups", { nodes: 1, program: previous });
  const node = site.cluster.node("n1");
  const launches = LAUNCHES.filter(({ name }) => ["exec", "su", "double-fork"].includes(name));
  const ids = launches.map(({ name }) => name);
  for (const [index, launch] of launches.entries()) site.addDaemon(launch.name, launch, FIRST_PORT + index);
  site.openGate();

  const runThrough = async (program: string): Promise<void> => {
    await site.place({ on: "n1" });
    await settled(site, ids, "n1");
    await untilEqual(() => namesOn(site, node), ids, "each runs once");
    const started = site.workers(node);

    await site.restart(node, (machine) => {
      const command = `ExecStart=${process.execPath} ${program} node ${node.configPath}`;
      machine.unit("systole.service", UNIT.replace(/^ExecStart=.*$/m, command));
      machine.run("systemctl", "daemon-reload");
    });
    await settled(site, ids, "n1");
    assert.deepEqual(site.workers(node), started);
  };

  await runThrough(PROGRAM);
  await site.place({});
  await settled(site, ids, undefined);
  assert.deepEqual(site.workers(node), []);

  // The way back: the previous release reads the records of this one.
  await runThrough(previous);
});
