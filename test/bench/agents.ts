// Benchmarks monitor cost: bundled agents against the shell agents of Debian's resource-agents, on the same services.
// They alternate, so that machine load affects both equally.
//
// For our agents everything is counted: this process with its plugin host, the plugin process, its child processes, and
// the service while it responds. For a shell agent only the script and its children count, not the executor's cost of
// spawning it. Its calls to the cluster are no-ops here.
//
// Runs in private network and mount namespaces.

import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as wait } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { AgentHarness, type HarnessResource } from "../interop/agent-harness.ts";
import { reportComparison } from "./comparison.ts";
import { median } from "./figures.ts";
import { numberOption } from "./options.ts";
import { cpuTimeMs } from "./processes.ts";

const SHELL_AGENTS = "/usr/lib/ocf/resource.d/heartbeat";
const INSIDE = "SYSTOLE_BENCH_INSIDE";
const DEFAULT_ROUNDS = 10;
const WARM = 40;
/** A node loads some modules only after it has run for a while. */
const SETTLE_MS = 12_000;
/** Monitors per turn. The kernel accounts for exited processes in steps of 10 ms. */
const TURN = 10;
/** A real cluster also pauses between monitors, and a plugin's cluster queries are rate-limited. */
const PAUSE_MS = 120;
const TICK_MS = 10;

/** A service and its configuration for both agents. */
interface Pair {
  readonly ours: string;
  readonly parameters: Readonly<Record<string, string>>;
  readonly theirs: string;
  readonly environment: Readonly<Record<string, string>>;
}

function pairsIn(directory: string): readonly Pair[] {
  const nginx = join(directory, "nginx.conf");
  writeFileSync(
    nginx,
    `pid ${directory}/nginx.pid; error_log ${directory}/nginx.log; events {}\nhttp { server { listen 127.0.0.1:80; } }`,
  );
  return [
    {
      ours: "ip-address",
      parameters: { address: "192.0.2.10/24", device: "v0" },
      theirs: "IPaddr2",
      environment: { ip: "192.0.2.10", cidr_netmask: "24", nic: "v0" },
    },
    {
      ours: "filesystem",
      parameters: { device: "tmpfs", directory: `${directory}/mounted`, type: "tmpfs" },
      theirs: "Filesystem",
      environment: { device: "tmpfs", directory: `${directory}/mounted`, fstype: "tmpfs" },
    },
    {
      ours: "nginx",
      parameters: { configuration: nginx },
      theirs: "nginx",
      environment: { configfile: nginx, httpd: "/usr/sbin/nginx", port: "80" },
    },
  ];
}

/** CPU time of all child processes that have exited and been reaped. */
function endedMs(): number {
  const stat = readFileSync("/proc/self/stat", "utf8");
  const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
  return (Number(fields[13]) + Number(fields[14])) * TICK_MS;
}

/** Mean CPU time of several sequential monitors. */
async function timeOf(monitorOnce: () => Promise<unknown>, counted: () => number): Promise<number> {
  const before = counted();
  for (let turn = 0; turn < TURN; turn += 1) {
    await monitorOnce();
    await wait(PAUSE_MS);
  }
  return (counted() - before) / TURN;
}

/** Runs a shell agent as an executor does. */
async function shellMonitor({ theirs, environment }: Pair, directory: string): Promise<void> {
  const parameters = Object.entries(environment).map(([name, value]) => [`OCF_RESKEY_${name}`, value]);
  const env = {
    PATH: "/usr/sbin:/usr/bin:/sbin:/bin",
    OCF_ROOT: "/usr/lib/ocf",
    OCF_RESOURCE_INSTANCE: "r",
    OCF_RESOURCE_TYPE: theirs,
    OCF_RESOURCE_PROVIDER: "heartbeat",
    OCF_RA_VERSION_MAJOR: "1",
    OCF_RA_VERSION_MINOR: "1",
    HA_SBIN_DIR: join(directory, "cluster"),
    HA_RSCTMP: directory,
    HA_debug: "0",
    HA_logfacility: "none",
    HA_logfile: "/dev/null",
    OCF_RESKEY_CRM_meta_interval: "10000",
    OCF_RESKEY_CRM_meta_timeout: "20000",
    OCF_RESKEY_crm_feature_set: "3.16.2",
    ...Object.fromEntries(parameters),
  };
  const child = spawn(join(SHELL_AGENTS, theirs), ["monitor"], { env, stdio: ["ignore", "ignore", "pipe"] });
  let output = "";
  child.stderr.on("data", (bytes) => {
    output += String(bytes);
  });
  const [code] = await once(child, "close");
  if (code !== 0) throw new Error(`${theirs} does not see the service (exit code ${code}): ${output}`);
}

async function measure(pair: Pair, resource: HarnessResource, directory: string, rounds: number): Promise<void> {
  const monitorOnce = async (): Promise<void> => {
    const state = await resource.state();
    if (state !== "running") throw new Error(`${pair.ours} does not see the service: ${state}`);
  };
  const [ours, theirs]: [number[], number[]] = [[], []];
  // Warms up the JIT, as on a long-running node.
  for (let turn = 0; turn < WARM; turn += 1) {
    await monitorOnce();
    await wait(PAUSE_MS);
  }
  for (let round = 0; round < rounds; round += 1) {
    const own = await timeOf(monitorOnce, () => cpuTimeMs(process.pid) + endedMs());
    const shell = await timeOf(() => shellMonitor(pair, directory), endedMs);
    ours.push(own);
    theirs.push(shell);
  }
  const [own, shell] = [median(ours), median(theirs)];
  const names = `${pair.ours.padEnd(12)} ${own.toFixed(2).padStart(6)} ms   ${pair.theirs.padEnd(12)} ${shell.toFixed(1).padStart(6)} ms`;
  process.stdout.write(`  ${names}   ${(shell / own).toFixed(0)} times as much\n`);
  const name = `Monitor of ${pair.ours}, CPU time`;
  reportComparison({
    name,
    peer: `OCF agent ${pair.theirs}`,
    ours: own,
    theirs: shell,
    unit: "ms",
    runs: theirs.length,
  });
}

async function inside(rounds: number): Promise<void> {
  const directory = mkdtempSync(join(tmpdir(), "systole-bench-agents-"));
  mkdirSync(join(directory, "cluster"));
  for (const program of ["crm_master", "crm_attribute", "crm_mon", "crm_node"])
    symlinkSync("/bin/true", join(directory, "cluster", program));
  for (const args of ["link set lo up", "link add v0 type veth peer name v1", "link set v0 up", "link set v1 up"])
    spawnSync("ip", args.split(" "));
  // sysfs shows the interfaces of the namespace in which it was mounted.
  spawnSync("mount", ["-t", "sysfs", "sysfs", "/sys"]);
  const agents = new AgentHarness();
  try {
    await agents.resource("dummy", {}).state();
    await wait(SETTLE_MS);
    process.stdout.write(`Processor time of a monitor, medians of ${rounds} times ${TURN}\n`);
    for (const pair of pairsIn(directory)) {
      const resource = agents.resource(pair.ours, pair.parameters);
      await resource.does("start");
      await measure(pair, resource, directory, rounds);
      await resource.does("stop");
    }
  } finally {
    await agents.close();
    rmSync(directory, { recursive: true, force: true });
  }
}

/** Prints the cost of each monitor. */
export async function benchAgents(options: readonly string[]): Promise<void> {
  const rounds = numberOption(options, "rounds", DEFAULT_ROUNDS);
  if (process.env[INSIDE] === "1") return await inside(rounds);
  if (!existsSync(SHELL_AGENTS)) throw new Error(`${SHELL_AGENTS} is missing (Debian: resource-agents).`);
  const main = fileURLToPath(new URL("main.ts", import.meta.url));
  const args = ["--net", "--mount", process.execPath, "--import", "tsx", main, "agents", ...options];
  const { status } = spawnSync("unshare", args, { stdio: "inherit", env: { ...process.env, [INSIDE]: "1" } });
  if (status !== 0)
    throw new Error("The benchmark has failed. It needs root, and the right to make network and mount namespaces.");
}
