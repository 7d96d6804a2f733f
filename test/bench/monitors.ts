// Benchmarks the cost of a monitor to a whole node: a single node monitors its resources every 10 seconds, evenly
// spread, with and without batching (timetable.ts). The result is the CPU time of the main thread and the plugin
// process, minus that of a node of the same age with no monitors due, in the same period.

import { type ChildProcess, spawn } from "node:child_process";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as wait } from "node:timers/promises";
import { type Connection, connectApi } from "../../runtime/client/connection.ts";
import { readStatus } from "../../runtime/client/read-status.ts";
import { parseXml } from "../../runtime/formats/xml.ts";
import { createKeyFile } from "../../runtime/node/config/key.ts";
import { PROGRAM } from "../lab/cluster.ts";
import { median } from "./figures.ts";
import { numberOption } from "./options.ts";
import { threadMs } from "./processes.ts";

const DEFAULT_RESOURCES = 100;
const INTERVAL_MS = 10_000;
const NEVER_MS = 86_400_000;
const DEFAULT_SECONDS = 90;
/** Time for the monitors to form batches, and for the garbage of the change to be collected. */
const GATHER_MS = 45_000;
const PORT = 47_311;

function children(pid: number): number[] {
  const text = readFileSync(`/proc/${pid}/task/${pid}/children`, "utf8");
  return text
    .split(" ")
    .filter((child) => child !== "")
    .map(Number);
}

/** Finds the plugin processes among a process's descendants, by command line. */
function pluginProcesses(pid: number): number[] {
  const isPlugin = (one: number): boolean =>
    /deno|guest/.test(readFileSync(`/proc/${one}/cmdline`, "latin1").slice(0, 4_000));
  const below = (one: number): number[] => [one, ...children(one).flatMap(below)];
  return children(pid).filter(isPlugin).flatMap(below);
}

interface Ran {
  readonly main: number;
  readonly plugin: number;
}

function ranMs(pid: number, plugins: readonly number[]): Ran {
  let plugin = 0;
  for (const process of plugins)
    for (const thread of readdirSync(`/proc/${process}/task`)) plugin += threadMs(process, thread);
  return { main: threadMs(pid, pid), plugin };
}

/** Number of resources on a node, and their monitor interval. */
interface Workload {
  readonly count: number;
  readonly intervalMs: number;
}

function configurationText({ intervalMs, count }: Workload): string {
  // A transition waits for each delay. Many resources need none, because their starts are spread enough.
  const delayMs = (at: number): number => (count > DEFAULT_RESOURCES ? 0 : Math.floor((at * INTERVAL_MS) / count));
  const monitor = (at: number): string =>
    `<op id="r${at}-m" name="monitor" interval="${intervalMs}ms" timeout="20s" start-delay="${delayMs(at)}ms"/>`;
  const resources = Array.from(
    { length: count },
    (_, at) =>
      `<primitive id="r${at}" class="ocf" provider="systole" type="dummy"><operations>${monitor(at)}</operations></primitive>`,
  );
  return `<configuration><crm_config><cluster_property_set id="options"><nvpair id="options-1" name="stonith-enabled" value="false"/></cluster_property_set></crm_config><nodes><node id="1" uname="n1"/></nodes><resources>${resources.join("")}</resources><constraints/></configuration>`;
}

async function configure(client: Connection, watch: Workload): Promise<void> {
  const edits = [{ edit: "replace-configuration" as const, element: parseXml(configurationText(watch)) }];
  const outcome = await client.call("cib-change", { change: { id: randomUUID(), edits, who: "bench", why: "bench" } });
  if (outcome.outcome !== "done") throw new Error(`The configuration was not taken: ${JSON.stringify(outcome)}`);
}

const KINDS = [
  { name: "without monitors", intervalMs: NEVER_MS, gatherMonitors: true },
  { name: "gathered", intervalMs: INTERVAL_MS, gatherMonitors: true },
  { name: "each by itself", intervalMs: INTERVAL_MS, gatherMonitors: false },
];

function begin(directory: string, port: number, gatherMonitors: boolean): ChildProcess {
  mkdirSync(directory);
  const [socket, keyFile] = [join(directory, "socket"), join(directory, "key")];
  createKeyFile(keyFile);
  const nodes = [{ id: 1, name: "n1", links: [{ address: "127.0.0.1", port }] }];
  const own = { keyFile, stateDirectory: join(directory, "state"), socket, gatherMonitors };
  writeFileSync(join(directory, "node.json"), JSON.stringify({ cluster: "bench", node: "n1", nodes, ...own }));
  return spawn(process.execPath, [PROGRAM, "node", join(directory, "node.json")], { stdio: "ignore" });
}

/** Measures a node's CPU time per round of monitors. */
async function measure(node: ChildProcess, socket: string, watch: Workload, seconds: number): Promise<Ran[]> {
  const { pid } = node;
  if (pid === undefined) throw new Error("The node did not start.");
  while (!existsSync(socket) && node.exitCode === null) await wait(50);
  const client = await connectApi(socket, { timeoutMs: 60_000 });
  await wait(1_000);
  await configure(client, watch);
  await wait(GATHER_MS);
  const { transition } = await readStatus(client).finally(() => client.close());
  if (transition !== undefined) throw new Error("The node is still starting its resources. Take fewer.");
  const plugins = pluginProcesses(pid);
  const rounds: Ran[] = [];
  while (rounds.length * INTERVAL_MS < seconds * 1_000) {
    const before = ranMs(pid, plugins);
    await wait(INTERVAL_MS);
    const after = ranMs(pid, plugins);
    rounds.push({ main: after.main - before.main, plugin: after.plugin - before.plugin });
  }
  return rounds;
}

function costText(busy: readonly Ran[], idle: readonly Ran[], count: number): string {
  const each = (part: (ran: Ran) => number): number[] =>
    busy.map((ran, at) => (part(ran) - part(idle[at] ?? ran)) / count);
  const all = each(({ main, plugin }) => main + plugin);
  const [middle, least, most, main, plugin] = [
    ...[median(all), Math.min(...all), Math.max(...all)],
    ...[median(each(({ main }) => main)), median(each(({ plugin }) => plugin))],
  ].map((ms) => ms.toFixed(3));
  return `${middle} ms of processor a monitor (${least} to ${most}; plugin ${plugin}, the node's main thread ${main})`;
}

/** Prints the cost of a monitor with and without batching. */
export async function benchMonitors(options: readonly string[]): Promise<void> {
  const count = numberOption(options, "resources", DEFAULT_RESOURCES);
  const seconds = numberOption(options, "seconds", DEFAULT_SECONDS);
  process.stdout.write(
    `A node that watches ${count} resources every ${INTERVAL_MS / 1_000} s; medians of the rounds\n`,
  );
  const top = mkdtempSync(join(tmpdir(), "systole-bench-"));
  const nodes = KINDS.filter((kind) => kind.gatherMonitors || !options.includes("--gathered")).map((kind, at) => {
    const directory = join(top, String(at));
    return {
      ...kind,
      count,
      socket: join(directory, "socket"),
      child: begin(directory, PORT + at, kind.gatherMonitors),
    };
  });
  try {
    const all = await Promise.all(nodes.map((node) => measure(node.child, node.socket, node, seconds)));
    const [idle = []] = all;
    const idleMs = (median(idle.map(({ main, plugin }) => main + plugin)) * 1_000) / INTERVAL_MS;
    for (const [at, rounds] of all.entries()) {
      const text = rounds === idle ? `${idleMs.toFixed(1)} ms in a second` : costText(rounds, idle, count);
      process.stdout.write(`  ${nodes[at]?.name.padEnd(18)}${text}\n`);
    }
  } finally {
    for (const { child } of nodes) if (child.kill("SIGTERM")) await once(child, "exit");
    rmSync(top, { recursive: true, force: true });
  }
}
