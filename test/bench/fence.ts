// Benchmarks power status and reboot of fence devices, called as a node calls them: through the plugin host, in a
// running sandbox. The devices are simulated. Debian's fence agents run against the same devices, alternating with
// ours.

import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { basename } from "node:path";
import { parseArgs } from "node:util";
import { freePort } from "../free-port.ts";
import { ADDRESS, FenceHarness } from "../interop/fence-harness.ts";
import { requires } from "../lab/requires.ts";
import { reportComparison } from "./comparison.ts";
import { median } from "./figures.ts";
import { cpuTimeMs } from "./processes.ts";

/** Not the PATH: Systole has fence agents of the same names. */
const DEBIAN = "/usr/sbin";
const DEFAULT_ROUNDS = 30;
/** Debian's agent runs once per this many calls of ours. */
const THEIRS_EVERY = 5;
/** Status calls per CPU time sample, because sampling costs a quarter of one call. */
const STATUSES_AT_ONCE = 10;

interface Rival {
  readonly label: string;
  readonly simulator: ConstructorParameters<typeof FenceHarness>[0];
  readonly start: readonly string[];
  readonly type: string;
  readonly target?: string;
  readonly parameters: (port: string) => Record<string, string>;
  readonly theirs: readonly [string, ...string[]];
  readonly needs: Readonly<Record<string, string>>;
}

const USER = { username: "admin", password: "secret" };
const LOGIN = ["-l", "admin", "-p", "secret"];

const RIVALS: readonly Rival[] = [
  {
    label: "IPMI",
    simulator: "bmc-sim",
    start: ["--engine", "py"],
    type: "systole:ipmi",
    parameters: (port) => ({ addresses: ADDRESS, port, ...USER, cipherSuite: "3" }),
    theirs: [`${DEBIAN}/fence_ipmilan`, ...LOGIN, "-P", "-C", "3", "--power-wait=0"],
    needs: { ipmi_sim: "openipmi", [`${DEBIAN}/fence_ipmilan`]: "fence-agents", ipmitool: "ipmitool" },
  },
  {
    label: "power switch (SNMP 1)",
    simulator: "pdu-sim",
    start: [],
    type: "systole:pdu",
    target: "3",
    parameters: (port) => ({ address: ADDRESS, port, community: "private" }),
    theirs: [`${DEBIAN}/fence_apc_snmp`, "-c", "private", "-n", "3"],
    needs: { snmpd: "snmpd", python3: "python3", [`${DEBIAN}/fence_apc_snmp`]: "fence-agents", snmpget: "snmp" },
  },
  {
    label: "Redfish",
    simulator: "redfish-sim",
    start: [],
    type: "systole:redfish",
    parameters: (port) => ({ addresses: ADDRESS, port, ...USER }),
    theirs: [`${DEBIAN}/fence_redfish`, ...LOGIN, "--ssl-insecure"],
    needs: { python3: "python3", openssl: "openssl", [`${DEBIAN}/fence_redfish`]: "fence-agents" },
  },
];

/** Prints a table. */
export async function benchFence(options: readonly string[]): Promise<void> {
  const { values } = parseArgs({ args: [...options], options: { rounds: { type: "string" } } });
  const rounds = Number(values.rounds ?? DEFAULT_ROUNDS);
  const line = (...cells: readonly string[]) => process.stdout.write(`| ${cells.join(" | ")} |\n`);
  line("medians in ms", "status", "reboot", "processor time of a status", "theirs: status", "theirs: reboot");
  line("---", "---", "---", "---", "---", "---");
  for (const rival of RIVALS) {
    const reason = requires("../shared/lab", rival.needs);
    if (reason === false) line(rival.label, ...(await measure(rival, rounds)));
    else line(rival.label, reason);
  }
}

async function measure(rival: Rival, rounds: number): Promise<string[]> {
  const { simulator, start, type, target = ADDRESS, theirs } = rival;
  if (!readFileSync(theirs[0], "utf8").includes("from fencing import"))
    throw new Error(`${theirs[0]} is not the agent of Debian's package fence-agents.`);
  const harness = new FenceHarness(simulator);
  const port = `${await freePort()}`;
  harness.device("start", "--port", port, ...start);
  try {
    const parameters = {
      ...rival.parameters(port),
      ...(simulator === "redfish-sim" ? { ca: harness.certificate() } : {}),
    };
    const call = async (wanted: "power" | "off" | "on", answer: string): Promise<void> => {
      const outcome = await harness.call(wanted, type, parameters, target);
      const result = outcome.outcome === "power" ? outcome.power : outcome.outcome;
      if (result !== answer) throw new Error(`${type} ${wanted}: ${JSON.stringify(outcome)}`);
    };
    const reboot = async (): Promise<void> => {
      for (const want of ["off", "on"] as const) {
        await call(want, "done");
        await call("power", want);
      }
    };
    const agent = (action: string) => () => {
      const [program, ...words] = theirs;
      const { status, stderr } = spawnSync(program, ["-a", ADDRESS, "-u", port, ...words, "-o", action]);
      if (status !== 0) throw new Error(`${program} ${action}: ${String(stderr)}`);
    };
    const times: Record<"status" | "reboot" | "ran" | "theirStatus" | "theirReboot", number[]> = {
      status: [],
      reboot: [],
      ran: [],
      theirStatus: [],
      theirReboot: [],
    };
    await reboot();
    for (let round = 0; round < rounds; round += 1) {
      const ranBefore = cpuTimeMs(process.pid);
      for (let status = 0; status < STATUSES_AT_ONCE; status += 1)
        times.status.push(await timed(() => call("power", "on")));
      times.ran.push((cpuTimeMs(process.pid) - ranBefore) / STATUSES_AT_ONCE);
      times.reboot.push(await timed(reboot));
      if (round % THEIRS_EVERY > 0) continue;
      times.theirStatus.push(await timed(agent("status")));
      times.theirReboot.push(await timed(agent("reboot")));
    }
    const { status, reboot: rebooted, ran, theirStatus, theirReboot } = times;
    const about = { name: `Power status: ${rival.label}`, peer: basename(theirs[0]), unit: "ms" };
    reportComparison({ ...about, ours: median(status), theirs: median(theirStatus), runs: theirStatus.length });
    return [status, rebooted, ran, theirStatus, theirReboot].map((all) => median(all).toFixed(1));
  } finally {
    await harness.close();
  }
}

async function timed(work: () => Promise<void> | void): Promise<number> {
  const began = performance.now();
  await work();
  return performance.now() - began;
}
