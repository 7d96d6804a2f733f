// Benchmarks the footprint of idle nodes: memory, CPU time and wake-ups of three nodes that run a small web site, under
// Systole and under Pacemaker with Corosync. Both clusters run at the same time, so that other load affects them
// equally. With `--systemd`, Systole runs alone under its unit.

import { execFileSync } from "node:child_process";
import { delimiter, join, resolve } from "node:path";
import { setTimeout as wait } from "node:timers/promises";
import { IDLE_ROUNDS, ROUND_MS } from "../../runtime/advice/standbys/rounds/preflights.ts";
import { SYSTEMD } from "../lab/machines/systemd.ts";
import { requires } from "../lab/requires.ts";
import { COROSYNC, type Manager, NODES } from "../lab/testbed.ts";
import { withScope } from "../scope.ts";
import { reportPaired } from "./against.ts";
import { reportComparison } from "./comparison.ts";
import { machineName, Site } from "./footprint-site.ts";
import { SystemdSite } from "./footprint-systemd.ts";
import { measureNodes, type NodeUsage, type Usage } from "./footprint-usage.ts";
import { numberOption, numbersOption, textOption } from "./options.ts";

/** Long enough for the garbage from the start to be collected, and for the announcements of the address to end. */
const SETTLE_SECONDS = 60;
/** One whole period of the preflights and surveys, for which a standby starts its agents. */
const MINUTES = (IDLE_ROUNDS * ROUND_MS) / 60_000;
/** `bench -- all` collects the totals of the first two. */
const ROLES = ["active node", "standby node", "other standby node"];
const NAME_WIDTH = 40;
const COLUMN_WIDTH = 12;

const COLUMNS: readonly (readonly [keyof Usage, string])[] = [
  ["residentMiB", "memory MiB"],
  ["proportionalMiB", "PSS MiB"],
  ["privateMiB", "private MiB"],
  ["cpuMsPerSecond", "CPU ms/s"],
  ["wakeUpsPerSecond", "wake-ups/s"],
];

const LEGEND = `memory:   resident pages of the node's processes, each counted once: their PSS on a machine of their own
PSS:      as the kernel reports it here, where the nodes share the pages of their programs
private:  pages that only one process maps
wake-ups: context switches of all threads
guest:    the sandbox of one plugin
Not counted: nginx, the simulated BMC, the kernel, and the memory of short-lived processes.`;

interface Settings {
  readonly usesSystemd: boolean;
  readonly detectionMs: number | undefined;
  readonly settleMs: number;
  readonly seconds: number;
}

function print(name: string, cells: readonly string[]): void {
  const line = `${name.padEnd(NAME_WIDTH)}${cells.map((cell) => cell.padStart(COLUMN_WIDTH)).join("")}`;
  process.stdout.write(`${line.trimEnd()}\n`);
}

function printHeading(name: string): void {
  process.stdout.write("\n");
  print(
    name,
    COLUMNS.map(([, title]) => title),
  );
}

function printUsage(name: string, usage: Usage): void {
  print(
    name,
    COLUMNS.map(([key]) => usage[key]?.toFixed(1) ?? ""),
  );
}

function printBreakdown(title: string, { processes, ended, total }: NodeUsage): void {
  printHeading(title);
  for (const { name, usage, threads } of processes) {
    printUsage(`  ${name}`, usage);
    if (threads.length > 1) for (const thread of threads) printUsage(`    ${thread.name}`, thread.usage);
  }
  printUsage("  short-lived processes and threads", ended);
  printUsage("  total", total);
}

function printComparison(role: string, ours: Usage, theirs: Usage): void {
  printHeading(role);
  printUsage("  systole", ours);
  printUsage("  pacemaker", theirs);
  print(
    "  ratio (the aim is below 1)",
    COLUMNS.map(([key]) => ((ours[key] ?? 0) / (theirs[key] ?? 0)).toFixed(2)),
  );
}

function reportTotals(role: string, ours: Usage, theirs: Usage): void {
  const report = (what: string, key: keyof Usage, unit: string): void =>
    reportComparison({
      name: `${what}, ${role}`,
      peer: "Pacemaker",
      ours: ours[key] ?? 0,
      theirs: theirs[key] ?? 0,
      unit,
    });
  report("Memory", "residentMiB", "MiB");
  report("Idle CPU time", "cpuMsPerSecond", "ms/s");
  report("Wake-ups", "wakeUpsPerSecond", "per s");
}

/** The reason why the benchmark cannot run, or false. */
function footprintMissing(managers: readonly Manager[], usesSystemd: boolean): string | false {
  const theirs = { pacemakerd: "pacemaker", "/usr/sbin/fence_ipmilan": "fence-agents", ipmitool: "ipmitool" };
  return (
    requires(...(usesSystemd ? SYSTEMD : COROSYNC), {
      nginx: "nginx-light",
      arping: "iputils-arping",
      curl: "curl",
      ipmi_sim: "openipmi",
      perf: "linux-perf",
    }) ||
    (managers.includes("pacemaker") && requires("../shared/lab", theirs))
  );
}

export async function benchFootprint(options: readonly string[]): Promise<void> {
  const usesSystemd = options.includes("--systemd");
  const managers: readonly Manager[] =
    usesSystemd || options.includes("--alone") ? ["systole"] : ["systole", "pacemaker"];
  const lacking = footprintMissing(managers, usesSystemd);
  if (lacking) throw new Error(`This benchmark cannot run: ${lacking}.`);
  const [detectionMs] = numbersOption(options, "detection", []);
  const settleMs = numberOption(options, "settle", SETTLE_SECONDS) * 1_000;
  const seconds = numberOption(options, "minutes", MINUTES) * 60;
  // The lab installs the first `node` on the PATH.
  const nodeDirectory = textOption(options, "node");
  if (nodeDirectory !== undefined) process.env["PATH"] = `${resolve(nodeDirectory)}${delimiter}${process.env["PATH"]}`;
  const version = execFileSync(join(nodeDirectory ?? "", "node"), ["--version"], { encoding: "utf8" }).trim();
  const detection = detectionMs === undefined ? "default detection times" : `detection time ${detectionMs} ms`;
  process.stdout.write(`Node.js ${version}, ${detection}, ${seconds} s measured\n${LEGEND}\n`);

  for (let run = 0; run < numberOption(options, "runs", 1); run += 1)
    await measure(managers, { usesSystemd, detectionMs, settleMs, seconds });
}

/** Starts new clusters, and prints each node by process and thread, and then both managers' totals side by side. */
async function measure(managers: readonly Manager[], settings: Settings): Promise<void> {
  const { usesSystemd, detectionMs, settleMs, seconds } = settings;
  const totals = await withScope(async (scope) => {
    const sites: (Site | SystemdSite)[] = [];
    for (const manager of managers)
      sites.push(await (usesSystemd ? SystemdSite.start(scope, detectionMs) : Site.start(scope, manager, detectionMs)));
    for (const site of sites) await site.served();
    await wait(settleMs);
    const measured = await measureNodes(
      sites.flatMap((site) => site.machines()),
      seconds,
    );
    for (const site of sites) await site.verify();

    return sites.map(({ manager, activeNode }) =>
      [activeNode, ...NODES.filter((node) => node !== activeNode)].map((node, index) => {
        const usage = measured.get(machineName(manager, node));
        if (usage !== undefined) printBreakdown(`${machineName(manager, node)} (${ROLES[index]})`, usage);
        return usage?.total;
      }),
    );
  });
  for (const [index, role] of ROLES.entries()) {
    const [ours, theirs] = totals.map((nodes) => nodes[index]);
    if (ours === undefined) continue;
    reportPaired(`Memory, ${role}`, ours.residentMiB ?? 0);
    reportPaired(`Idle CPU time, ${role}`, ours.cpuMsPerSecond ?? 0);

    if (theirs === undefined) continue;
    printComparison(role, ours, theirs);
    if (index < 2) reportTotals(role, ours, theirs);
  }
}
