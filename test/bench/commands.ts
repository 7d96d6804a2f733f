// Measures how long commands take from start to exit: ours, and Pacemaker's on a cluster with the same nodes and
// resources.

import { execFile } from "node:child_process";
import { writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { promisify } from "node:util";
import { change } from "../../runtime/cli/demo/operator.ts";
import type { Connection } from "../../runtime/client/connection.ts";
import { readStatus } from "../../runtime/client/read-status.ts";
import { parseXml } from "../../runtime/formats/xml.ts";
import { eventually } from "../eventually.ts";
import { configuration, PROGRAM, WAIT_MS } from "../lab/cluster.ts";
import { requires } from "../lab/requires.ts";
import { COROSYNC, CorosyncRing } from "../lab/testbed.ts";
import { surveyCommands, surveyViews, variedConfiguration } from "./commands-survey.ts";
import { reportComparison } from "./comparison.ts";
import { median } from "./figures.ts";
import { dummies } from "./live-pacemaker.ts";
import { numberOption } from "./options.ts";
import { withCluster } from "./with-cluster.ts";

const NODES = 3;
/** bash takes the times, so that they do not include entering a node's namespaces. */
const TIMED = `TIMEFORMAT='%3R %3U %3S'; time "$@" >/dev/null`;

/** The commands that do the same: ours, then theirs. */
const PAIRS = [
  { name: "systole status", peer: "pcs status", labels: ["systole status", "pcs status"] },
  { name: "crm_mon -1", peer: "Pacemaker", labels: ["crm_mon -1 of Systole", "crm_mon -1 of Pacemaker"] },
];

interface Command {
  readonly label: string;
  /** Leads to where the command runs. */
  readonly prefix: readonly string[];
  readonly words: readonly string[];
}

interface Times {
  readonly elapsedMs: number;
  readonly cpuMs: number;
}

/** Rejects if the command fails. */
async function measure({ prefix, words }: Command): Promise<Times> {
  const [program = "", ...args] = [...prefix, "bash", "-c", TIMED, "bash", ...words];
  const { stderr } = await promisify(execFile)(program, args, { env: { PATH: process.env["PATH"] } });
  const [elapsed = Number.NaN, user = 0, system = 0] = (stderr.trim().split("\n").at(-1) ?? "").split(" ").map(Number);
  return { elapsedMs: elapsed * 1_000, cpuMs: (user + system) * 1_000 };
}

/** In turns, so that other load on the machine affects all alike. */
async function compare(commands: readonly Command[], rounds: number): Promise<void> {
  const results = commands.map((command) => ({ command, times: [] as Times[] }));
  for (let round = 0; round < rounds; round += 1)
    for (const { command, times } of results) times.push(await measure(command));
  for (const { command, times } of results) {
    const elapsed = times.map(({ elapsedMs }) => Math.round(elapsedMs));
    const cpu = median(times.map(({ cpuMs }) => cpuMs)).toFixed(0);
    const range = `${Math.min(...elapsed)} to ${Math.max(...elapsed)}`;
    process.stdout.write(`${command.label.padEnd(28)} ${median(elapsed)} ms (${range}), ${cpu} ms of CPU time\n`);
  }
  const medians = new Map(
    results.map(({ command, times }) => [command.label, median(times.map((one) => one.elapsedMs))]),
  );
  for (const { name, peer, labels } of PAIRS) {
    const [ours, theirs] = labels.map((label) => medians.get(label));
    if (ours !== undefined && theirs !== undefined)
      reportComparison({ name, peer, ours, theirs, unit: "ms", runs: rounds });
  }
}

function ourCommands(socket: string): Command[] {
  const prefix = ["env", `SYSTOLE_SOCKET=${socket}`, `SYSTOLE_JAVASCRIPT=${process.execPath}`];
  const systole = [process.execPath, PROGRAM];
  return [
    { label: "an empty Node.js process", prefix, words: [process.execPath, "/dev/null"] },
    { label: "systole status", prefix, words: [...systole, "status"] },
    { label: "completion of a command", prefix, words: [...systole, "completion", "bash", "--", "systole res"] },
    {
      label: "completion of a resource",
      prefix,
      words: [...systole, "completion", "bash", "--", "systole resource stop r"],
    },
    { label: "crm_mon -1 of Systole", prefix, words: [join(dirname(PROGRAM), "cluster-tools/crm_mon"), "-1"] },
  ];
}

/** Returns once all resources run. */
function pacemakerCommands(lab: CorosyncRing, resources: number): Command[] {
  const shell = (script: string) => lab.run("exec", "n1", "sh", "-c", script);
  const waitFor = (condition: string) => shell(`for i in $(seq 180); do ${condition} && exit; sleep 1; done; exit 1`);
  waitFor("crm_mon -1 | grep -q 'Online: . n1 n2 n3'");
  shell("crm_attribute --type crm_config --name stonith-enabled --update false");
  const file = join(lab.directory, "resources.xml");
  writeFileSync(file, `<resources>${dummies(resources, "pacemaker", "Dummy")}</resources>`);
  lab.run("exec", "n1", "cibadmin", "--replace", "--scope", "resources", "--xml-file", file);
  waitFor(`[ $(crm_mon -1 | grep -c Started) = ${resources} ]`);
  const prefix = lab.enter("n1");
  return [
    { label: "crm_mon -1 of Pacemaker", prefix, words: ["crm_mon", "-1"] },
    { label: "pcs status", prefix, words: ["pcs", "status"] },
  ];
}

/** Waits until this many resources or more are running. */
async function awaitRunning(client: Connection, resources: number): Promise<void> {
  const isDone = async () => {
    const { nodes, transition } = await readStatus(client, WAIT_MS);
    return transition === undefined && nodes.reduce((sum, one) => sum + one.running, 0) >= resources;
  };
  await eventually(isDone, "all resources run", { timeoutMs: WAIT_MS });
}

async function survey(nodes: number, resources: number): Promise<void> {
  // Frequent heartbeats would blur the nodes' CPU time.
  await withCluster({ nodes, config: { detectionTimeoutMs: 10_000 } }, async (cluster, members) => {
    const [{ node, client }] = members;
    const element = parseXml(configuration(cluster, variedConfiguration(cluster, resources)));
    await change(client, [{ edit: "replace-configuration", element }], "bench");
    await awaitRunning(client, resources);

    const nodePids = members.map((member) => member.client.hello.pid);
    const site = { socket: node.socketPath, directory: cluster.directory, nodePids };
    process.stdout.write(
      `${nodes} nodes, ${resources} resources. In ms: elapsed, CPU of the client, CPU of the nodes\n`,
    );
    await surveyViews(site);
    await surveyCommands(site);
  });
}

/**
 * Prints the median and the range for each command. The time that a node spends on its answer counts only as elapsed
 * time.
 */
export async function benchCommands(options: readonly string[]): Promise<void> {
  const resources = numberOption(options, "resources", 10);
  if (options.includes("--survey")) return await survey(numberOption(options, "nodes", NODES), resources);

  const rounds = numberOption(options, "rounds", 21);
  const skipped = options.includes("--alone")
    ? "--alone"
    : requires(...COROSYNC, { pacemakerd: "pacemaker", pcs: "pcs" });
  if (skipped) process.stdout.write(`Pacemaker beside it: skipped, ${skipped}\n`);
  const lab = skipped ? undefined : new CorosyncRing(NODES);
  try {
    const theirs = lab === undefined ? [] : pacemakerCommands(lab, resources);
    await withCluster({ nodes: NODES }, async (cluster, [{ node, client }]) => {
      const wanted = {
        fencing: "",
        options: { "stonith-enabled": "false" },
        resources: dummies(resources, "systole", "dummy"),
      };
      await change(
        client,
        [{ edit: "replace-configuration", element: parseXml(configuration(cluster, wanted)) }],
        "bench",
      );
      await awaitRunning(client, resources);
      process.stdout.write(`Node.js ${process.version}, ${NODES} nodes, ${resources} resources, ${rounds} rounds\n`);
      await compare([...ourCommands(node.socketPath), ...theirs], rounds);
    });
  } finally {
    lab?.remove();
  }
}
