// Benchmarks the overhead of plugin processes: startup time, memory, round trip, and CPU time per monitor with 100
// resources at a 10 s interval. Baselines are the same agent in this process and in a plain Node child.
//
// CPU time is the sum for this process and the plugin process, minus their idle usage.

import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as wait } from "node:timers/promises";
import dummy from "../../plugins/agents/dummy.ts";
import { PLUGIN_KINDS } from "../../runtime/model/plugin-kinds.ts";
import { createInstance, inProcessContextOf } from "../../runtime/plugin-host/calls/instance.ts";
import { openDaemons } from "../../runtime/plugin-host/capabilities/daemons.ts";
import { openLimits } from "../../runtime/plugin-host/capabilities/limits.ts";
import { openStateStore } from "../../runtime/plugin-host/capabilities/state.ts";
import { API_VERSIONS } from "../../runtime/plugin-host/catalogue/api-version.ts";
import type { Loader, PluginSource } from "../../runtime/plugin-host/catalogue/loader.ts";
import { createLoader } from "../../runtime/plugin-host/catalogue/loader.ts";
import { checkManifest } from "../../runtime/plugin-host/catalogue/manifest.ts";
import { summarize } from "../../runtime/plugin-host/catalogue/summary.ts";
import { describeInSandbox } from "../../runtime/plugin-host/sandbox/describe.ts";
import { PluginProcess } from "../../runtime/plugin-host/sandbox/plugin-process.ts";
import { findDeno, guestProgram, NOBODY } from "../../runtime/plugin-host/sandbox/program.ts";
import { median } from "./figures.ts";
import { numberOption } from "./options.ts";
import { cpuTimeMs, processTree } from "./processes.ts";

const STARTS = 9;
const RESOURCES = 100;
const INTERVAL_MS = 10_000;
const BURST = 5_000;
const CONCURRENCY = 20;
/** Time for the garbage of a burst to be collected. */
const SETTLE_MS = 3_000;
const IDLE_MS = 5_000;
const DEFAULT_SECONDS = 20;

/** A way of running the agent. */
interface Variant {
  monitor(resource: string): Promise<unknown>;
  readonly pid?: number;
}

function ownMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1_000;
}

function memoryOf(pid: number | undefined): string {
  if (pid === undefined) return "none of its own";
  let pss = 0;
  let own = 0;
  for (const member of processTree(pid)) {
    const text = readFileSync(`/proc/${member}/smaps_rollup`, "utf8");
    pss += Number(/^Pss:\s+(\d+)/m.exec(text)?.[1]);
    own += Number(/^Private_Dirty:\s+(\d+)/m.exec(text)?.[1]);
  }
  return `PSS ${(pss / 1024).toFixed(1)} MiB, of it private ${(own / 1024).toFixed(1)} MiB`;
}

function line(name: string, text: string): void {
  process.stdout.write(`  ${name.padEnd(34)} ${text}\n`);
}

async function sourceOfDummy(directory: string): Promise<PluginSource> {
  const options = {
    plugins: [],
    pluginsBase: directory,
    bundleFolder: join(directory, "bundles"),
    evaluate: describeInSandbox,
  };
  const loader: Loader = createLoader(options);
  return (await loader.find("resource-agent", "dummy")).source;
}

/** Contexts for the agent, as the plugin host makes them. */
function instances(directory: string) {
  const states = openStateStore(join(directory, "state"));
  const daemons = openDaemons({ states, outputFolder: directory, childEnvironment: {} });
  const quiet = (): void => undefined;
  const manifest = checkManifest(summarize(dummy, PLUGIN_KINDS, API_VERSIONS), "dummy");
  const around = {
    nodeName: "n1",
    states,
    daemons,
    limits: openLimits(quiet),
    childEnvironment: {},
    log: quiet,
    onEvent: quiet,
    onAttribute: quiet,
  };
  const made = new Map<string, ReturnType<typeof createInstance>>();
  const instanceOf = (resource: string) => {
    const instance = made.get(resource) ?? createInstance(manifest, resource, {}, around);
    made.set(resource, instance);
    return instance;
  };
  return { instanceOf, close: () => daemons.close() };
}

async function startIn(
  source: PluginSource,
  directory: string,
  deno: string | undefined,
  wall: boolean,
): Promise<{ readonly pluginProcess: PluginProcess; readonly readyMs: number }> {
  const quiet = (): void => undefined;
  const pluginProcess = new PluginProcess(source.shown, source.text, {
    program: (heapMiB) => guestProgram(deno, { uid: NOBODY, gid: NOBODY, heapMiB, wall }),
    directory,
    startTurn: (start) => start(),
    log: quiet,
    onEnded: quiet,
  });
  const startedMs = performance.now();
  await pluginProcess.describe();
  return { pluginProcess, readyMs: performance.now() - startedMs };
}

/** Measures sequential calls, concurrent calls, and calls at a cluster's monitor rate. */
async function measure(variant: Variant, seconds: number): Promise<void> {
  for (let warm = 0; warm < BURST; warm += 1) await variant.monitor("warm");
  const alone: number[] = [];
  for (let call = 0; call < BURST / 5; call += 1) {
    const startedMs = performance.now();
    await variant.monitor("alone");
    alone.push(performance.now() - startedMs);
  }
  line("one monitor, two round trips", `${median(alone).toFixed(2)} ms`);
  const [ran, own, startedMs] = [cpuTimeMs(variant.pid), ownMs(), performance.now()];
  const worker = async (name: string): Promise<void> => {
    for (let call = 0; call < BURST / CONCURRENCY; call += 1) await variant.monitor(name);
  };
  await Promise.all(Array.from({ length: CONCURRENCY }, (_, index) => worker(`r${index}`)));
  const tookMs = performance.now() - startedMs;
  const burst = `${((cpuTimeMs(variant.pid) - ran) / BURST).toFixed(3)} ms of the plugin's and ${((ownMs() - own) / BURST).toFixed(3)} ms of the host's processor each`;
  line(`${CONCURRENCY} side by side`, `${Math.round((BURST / tookMs) * 1_000)} monitors/s, ${burst}`);
  line("memory of the process", memoryOf(variant.pid));
  if (seconds > 0) await measurePace(variant, seconds);
}

async function measurePace(variant: Variant, seconds: number): Promise<void> {
  await wait(SETTLE_MS);
  const idle = [cpuTimeMs(variant.pid), ownMs()] as const;
  await wait(IDLE_MS);
  const idlePerMs = [(cpuTimeMs(variant.pid) - idle[0]) / IDLE_MS, (ownMs() - idle[1]) / IDLE_MS] as const;
  const before = [cpuTimeMs(variant.pid), ownMs()] as const;
  const pauseMs = INTERVAL_MS / RESOURCES;
  const startedMs = performance.now();
  let calls = 0;
  for (; performance.now() - startedMs < seconds * 1_000; calls += 1) {
    await variant.monitor(`r${calls % RESOURCES}`);
    await wait(Math.max(0, startedMs + (calls + 1) * pauseMs - performance.now()));
  }
  const tookMs = performance.now() - startedMs;
  const plugin = (cpuTimeMs(variant.pid) - before[0] - idlePerMs[0] * tookMs) / calls;
  const host = (ownMs() - before[1] - idlePerMs[1] * tookMs) / calls;
  line(
    `${RESOURCES} resources every ${INTERVAL_MS / 1_000} s`,
    `${(plugin + host).toFixed(2)} ms of processor a monitor (plugin ${plugin.toFixed(2)}, host ${host.toFixed(2)}); idle: plugin ${(idlePerMs[0] * 1_000).toFixed(2)}, host ${(idlePerMs[1] * 1_000).toFixed(2)} ms/s`,
  );
}

/** Prints the results for each way of running a plugin. */
export async function benchSandbox(options: readonly string[]): Promise<void> {
  const seconds = numberOption(options, "seconds", DEFAULT_SECONDS);
  const directory = mkdtempSync(join(tmpdir(), "systole-bench-"));
  const { instanceOf, close } = instances(directory);
  const deno = findDeno();
  try {
    const source = await sourceOfDummy(directory);
    const variants = [
      ...(deno === undefined
        ? []
        : [["Deno and bubblewrap", deno, true] as const, ["Deno alone", deno, false] as const]),
      ["Node child process, not sandboxed", undefined, false] as const,
    ];
    for (const [name, program, wall] of variants) {
      process.stdout.write(`${name}\n`);
      const starts: number[] = [];
      for (let start = 0; start < STARTS; start += 1) {
        const { pluginProcess, readyMs } = await startIn(source, directory, program, wall);
        await pluginProcess.close();
        starts.push(readyMs);
      }
      line(
        "start to ready",
        `${median(starts).toFixed(0)} ms (${Math.min(...starts).toFixed(0)} to ${Math.max(...starts).toFixed(0)})`,
      );
      const { pluginProcess } = await startIn(source, directory, program, wall);
      const { pid } = pluginProcess;
      const monitor = async (resource: string) =>
        pluginProcess.call("monitor", [], 0, (await instanceOf(resource)).caller(new AbortController().signal));
      await measure({ monitor, ...(pid === undefined ? {} : { pid }) }, seconds);
      await pluginProcess.close();
    }
    process.stdout.write("in this process, trusted (how transports run)\n");
    await measure(
      {
        monitor: async (resource) =>
          dummy.spec.monitor(
            inProcess(inProcessContextOf((await instanceOf(resource)).caller(new AbortController().signal))),
          ),
      },
      seconds,
    );
  } finally {
    close();
    rmSync(directory, { recursive: true, force: true });
  }
}

/** Gives the host's context the type that this agent expects. */
function inProcess(context: ReturnType<typeof inProcessContextOf>) {
  const { daemon } = context;
  if (daemon === undefined) throw new Error("The agent dummy declares a daemon.");
  return { ...context, daemon, params: { delay: 0 } };
}
