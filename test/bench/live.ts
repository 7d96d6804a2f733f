// Benchmarks a cluster with growing numbers of resources: time until all run, cost per action, and the coordinator's latency meanwhile. Then the coordinator
// loses power, and finally everything is stopped. Uses three local nodes with default timeouts, and dummies with a 10 s monitor.

import { readFileSync } from "node:fs";
import { setTimeout as wait } from "node:timers/promises";
import { change } from "../../runtime/cli/demo/operator.ts";
import type { Connection } from "../../runtime/client/connection.ts";
import { readStatus } from "../../runtime/client/read-status.ts";
import { parseXml } from "../../runtime/compat/xml.ts";
import type { ClusterStatus } from "../../runtime/model/status/schema.ts";
import { configuration, type ProcessCluster, pairs } from "../process/process-cluster.ts";
import { percentile } from "./figures.ts";
import { dummies, startUnderPacemaker } from "./live-pacemaker.ts";
import { numberOption, numbersOption } from "./options.ts";
import { cpuTimeMs, proportionalMebibytes, threadMs } from "./processes.ts";
import { type Member, raisePriority, withCluster } from "./with-field.ts";

const SIZES = [100, 1_000, 3_000, 10_000];
const LARGEST_OF_PACEMAKER = 1_000;
const DEFAULT_LIMIT_SECONDS = 300;
/** Actions per resource: a probe on each node, a start and the first monitor. */
const ACTIONS = 5;
/** Interval of the small requests that measure the main thread's responsiveness. */
const TOUCH_EVERY_MS = 50;
/** Idle time before the coordinator is killed. Most failures hit an idle cluster. */
const REST_MS = 8_000;
/** Stickiness, so that a failover moves only the lost resources. */
const STICKY = `<rsc_defaults><meta_attributes id="all">${pairs("all", { "resource-stickiness": "1" })}</meta_attributes></rsc_defaults>`;
const OPTIONS = [{ name: "configuration" }, { name: "crm_config" }, { name: "cluster_property_set", id: "options" }];

/**
 * Maximum latency of a small request until the signal aborts. Three nodes share the cores here, so the maximum CPU time of the main thread before a
 * response is reported too.
 */
async function maxLatency(client: Connection, over: AbortSignal): Promise<string> {
  const { pid } = client.hello;
  let [longestMs, busyMs] = [0, 0];
  while (!over.aborted) {
    const [askedMs, beforeMs] = [performance.now(), threadMs(pid, pid)];
    await client.call("cib-history", { limit: 1 });
    longestMs = Math.max(longestMs, performance.now() - askedMs);
    busyMs = Math.max(busyMs, threadMs(pid, pid) - beforeMs);
    await wait(TOUCH_EVERY_MS);
  }
  return `${longestMs.toFixed(0)} ms at most (computing ${busyMs.toFixed(0)})`;
}

/** An action on the cluster. It is complete when the given number of resources run on the given number of nodes. */
interface Phase {
  readonly act: () => Promise<void>;
  readonly running: number;
  readonly online: number;
}

/** Runs a phase and formats its results. */
async function follow(client: Connection, phase: Phase, resources: number, limitMs: number): Promise<string> {
  const over = new AbortController();
  const beganMs = performance.now();
  const acted = phase.act();
  const away = maxLatency(client, over.signal);
  await acted;
  const took: number[] = [];
  let status: ClusterStatus;
  let running: number;
  let isOver: boolean;
  do {
    await wait(Math.min(1_000, Math.max(100, resources / 2)));
    const askedMs = performance.now();
    status = await readStatus(client, limitMs);
    took.push(performance.now() - askedMs);
    const online = status.nodes.filter(({ state }) => state === "online");
    running = online.reduce((sum, node) => sum + node.running, 0);
    isOver = online.length === phase.online && running === phase.running && status.transition === undefined;
  } while (!isOver && performance.now() - beganMs < limitMs);
  const seconds = (performance.now() - beganMs) / 1_000;
  over.abort();
  const answers = `main thread away ${await away}; status p95 ${percentile(took, 95).toFixed(0)} ms`;
  return `${running} run after ${seconds.toFixed(1)} s${isOver ? "" : " (NOT DONE)"}; ${answers}; ${status.failedOperations.length} failed`;
}

async function measure(
  cluster: ProcessCluster,
  members: readonly Member[],
  resources: number,
  limitMs: number,
): Promise<void> {
  const [first, next] = members;
  if (first === undefined || next === undefined) throw new Error("Three nodes are needed.");
  const print = (what: string, text: string) => process.stdout.write(`  ${what.padEnd(18)} ${text}\n`);
  const phase = ({ client }: Member, one: Phase) => follow(client, one, resources, limitMs);
  const busyMs = () => members.reduce((sum, { client }) => sum + cpuTimeMs(client.hello.pid), 0);
  const wanted = { fencing: "", options: { "stonith-enabled": "false" } };
  const text = configuration(cluster, { ...wanted, resources: dummies(resources, "systole", "dummy") });
  const element = parseXml(text.replace("</configuration>", `${STICKY}</configuration>`));

  const beforeMs = busyMs();
  const give = () => change(first.client, [{ edit: "replace-configuration", element }], "start all");
  print("start", await phase(first, { act: give, running: resources, online: 3 }));
  const eachMs = (busyMs() - beforeMs) / (resources * ACTIONS);
  const memory = members.map(({ client }) => proportionalMebibytes(client.hello.pid).toFixed(0));
  print("", `${eachMs.toFixed(2)} ms of processor an action; memory ${memory.join(", ")} MiB`);

  await wait(REST_MS);
  const cut = () => {
    cluster.signal(first.node, "SIGKILL");
    return cluster.powerOff(first.node);
  };
  print("coordinator dies", await phase(next, { act: cut, running: resources, online: 2 }));

  const path = [...OPTIONS, { name: "nvpair", id: "stop" }];
  const attributes = { name: "stop-all-resources", value: "true" };
  const stop = () => change(next.client, [{ edit: "set", path, attributes }], "stop all");
  print("stop", await phase(next, { act: stop, running: 0, online: 2 }));

  const logs = cluster.nodes.map(({ logPath }) => readFileSync(logPath, "utf8")).join();
  print("taken for hung", `${logs.split('"main-hung"').length - 1} times`);
}

/** Prints some lines for each size. */
export async function benchLive(options: readonly string[]): Promise<void> {
  const limitMs = numberOption(options, "limit", DEFAULT_LIMIT_SECONDS) * 1_000;
  const config = { detectionTimeoutMs: numberOption(options, "detection", 1_000) };
  raisePriority();
  for (const resources of numbersOption(options, "resources", SIZES)) {
    process.stdout.write(`${resources} resources\n`);
    await withCluster({ config }, (cluster, members) => measure(cluster, members, resources, limitMs));
    if (resources <= LARGEST_OF_PACEMAKER && !options.includes("--alone"))
      process.stdout.write(`  ${"Pacemaker's start".padEnd(18)} ${await startUnderPacemaker(resources, limitMs)}\n`);
  }
}
