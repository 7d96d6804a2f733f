// Benchmarks a cluster with growing numbers of resources: time until all run, cost per action, and the nodes' latency
// meanwhile. Then the coordinator loses power and rejoins, and finally everything is stopped. Uses three local nodes
// with default timeouts, and dummies with a 10 s monitor.

import { readFileSync } from "node:fs";
import { setTimeout as wait } from "node:timers/promises";
import { change } from "../../runtime/cli/demo/operator.ts";
import { readStatus } from "../../runtime/client/read-status.ts";
import { parseXml } from "../../runtime/formats/xml.ts";
import type { ClusterStatus } from "../../runtime/model/status/schema.ts";
import { raisePriority } from "../../runtime/os/scheduling-priority.ts";
import { type Cluster, configuration, pairs } from "../lab/cluster.ts";
import { forgetBoot } from "../lab/lost-machine.ts";
import { reportPaired } from "./against.ts";
import { reportComparison } from "./comparison.ts";
import { percentile } from "./figures.ts";
import { dummies, startUnderPacemaker } from "./live-pacemaker.ts";
import { probeMainThreads } from "./live-probe.ts";
import { numberOption, numbersOption } from "./options.ts";
import { cpuTimeMs, proportionalMebibytes } from "./processes.ts";
import { type Member, withCluster } from "./with-cluster.ts";

const SIZES = [100, 1_000, 10_000];
const LARGEST_OF_PACEMAKER = 1_000;
const PACEMAKER_LIMIT_MS = 40_000;
const DEFAULT_LIMIT_SECONDS = 900;
/** Actions per resource: a probe on each node, a start and the first monitor. */
const ACTIONS = 5;
/** Idle time before the coordinator is killed. Most failures hit an idle cluster. */
const REST_MS = 8_000;
/** Stickiness, so that a failover moves only the lost resources. */
const STICKY = `<rsc_defaults><meta_attributes id="all">${pairs("all", { "resource-stickiness": "1" })}</meta_attributes></rsc_defaults>`;
const OPTIONS = [{ name: "configuration" }, { name: "crm_config" }, { name: "cluster_property_set", id: "options" }];

/** An action on the cluster. It is complete when the given number of resources run on the given number of nodes. */
interface Phase {
  readonly name: string;
  readonly act: () => Promise<unknown>;
  /** The nodes that run throughout. The first is the coordinator. */
  readonly watched: readonly [Member, ...Member[]];
  readonly running: number;
  readonly online: number;
}

function print(what: string, text: string): void {
  process.stdout.write(`  ${what.padEnd(18)} ${text}\n`);
}

/** Runs a phase, prints its results, and returns its seconds. */
async function follow(phase: Phase, resources: number, limitMs: number): Promise<number> {
  const endProbe = await probeMainThreads(phase.watched.map(({ node }) => node.socketPath));
  const beganMs = performance.now();
  await phase.act();
  const took: number[] = [];
  let status: ClusterStatus;
  for (;;) {
    // The status of a large cluster is real work for its node.
    await wait(Math.max(100, resources / 2));
    const askedMs = performance.now();
    status = await readStatus(phase.watched[0].client, limitMs);
    took.push(performance.now() - askedMs);
    const online = status.nodes.filter(({ state }) => state === "online");
    const running = online.reduce((sum, node) => sum + node.running, 0);
    if (online.length === phase.online && running === phase.running && status.transition === undefined) break;
    if (performance.now() - beganMs <= limitMs) continue;

    // Otherwise the probe would fail first, when the nodes are removed, and hide this error.
    await endProbe();
    throw new Error(`${phase.name}: ${running} run after the time limit.`);
  }
  const seconds = (performance.now() - beganMs) / 1_000;
  const waits = await endProbe();
  const away = waits.map(({ waitMs, busyMs }) => `${waitMs.toFixed(0)} (${busyMs.toFixed(0)})`).join(", ");
  const answers = `main threads away (computing) ${away} ms; status p95 ${percentile(took, 95).toFixed(0)} ms`;
  print(phase.name, `${seconds.toFixed(1)} s; ${answers}; ${status.failedOperations.length} failed`);
  print("", `network threads without a core ${waits.map(({ queuedMs }) => queuedMs.toFixed(0)).join(", ")} ms`);
  return seconds;
}

/** Returns the seconds until all resources ran. */
async function measure(
  cluster: Cluster,
  members: readonly [Member, ...Member[]],
  { resources, limitMs, stops }: { readonly resources: number; readonly limitMs: number; readonly stops: boolean },
): Promise<number> {
  const [first, next, ...others] = members;
  if (next === undefined) throw new Error("Three nodes are needed.");
  const phase = (one: Phase) => follow(one, resources, limitMs);
  const busyMs = () => members.reduce((sum, { client }) => sum + cpuTimeMs(client.hello.pid), 0);
  const wanted = { fencing: "", options: { "stonith-enabled": "false" } };
  const text = configuration(cluster, { ...wanted, resources: dummies(resources, "systole", "dummy") });
  const element = parseXml(text.replace("</configuration>", `${STICKY}</configuration>`));

  const beforeMs = busyMs();
  const give = () => change(first.client, [{ edit: "replace-configuration", element }], "start all");
  const seconds = await phase({ name: "start", act: give, watched: members, running: resources, online: 3 });
  const eachMs = (busyMs() - beforeMs) / (resources * ACTIONS);
  reportPaired(`CPU time of an action, ${resources} resources`, eachMs);
  const memory = members.map(({ client }) => proportionalMebibytes(client.hello.pid).toFixed(0));
  print("", `${eachMs.toFixed(2)} ms of CPU time an action; memory ${memory.join(", ")} MiB`);

  await wait(REST_MS);
  const watched = [next, ...others] as const;
  const cut = () => {
    cluster.signal(first.node, "SIGKILL");
    return cluster.powerOff(first.node);
  };
  await phase({ name: "coordinator dies", act: cut, watched, running: resources, online: 2 });
  // Otherwise it would return as from a crash of its process, and rightly report its services as failed.
  forgetBoot(first.node);
  await phase({
    name: "it rejoins",
    act: async () => cluster.start(first.node),
    watched,
    running: resources,
    online: 3,
  });

  const path = [...OPTIONS, { name: "nvpair", id: "stop" }];
  const attributes = { name: "stop-all-resources", value: "true" };
  const stop = () => change(next.client, [{ edit: "set", path, attributes }], "stop all");
  if (stops) await phase({ name: "stop", act: stop, watched, running: 0, online: 3 });

  const logs = cluster.nodes.map(({ logPath }) => readFileSync(logPath, "utf8")).join();
  const count = (code: string) => logs.split(`"code":"${code}"`).length - 1;
  print("taken for hung", `${count("main-hung")} times; evicted for silence: ${count("slept")} times`);
  // Each survivor misses the dead coordinator once. Any further report is about a healthy node, also a returning one.
  print("missed by a peer", `${count("peer-silent") - watched.length} times`);
  return seconds;
}

async function compareWithPacemaker(resources: number, ours: number): Promise<void> {
  const result = await startUnderPacemaker(resources, PACEMAKER_LIMIT_MS);
  if (typeof result === "string") {
    print("Pacemaker's start", `skipped: ${result}`);
    return;
  }
  const { running, seconds: theirs } = result;
  print("Pacemaker's start", `${running} run after ${theirs.toFixed(1)} s`);
  const name = `Start of ${resources.toLocaleString("en")} resources`;
  reportComparison({ name, peer: "Pacemaker", ours, theirs, unit: "s", isPeerUnfinished: running < resources });
}

/** Prints some lines for each size and run. `--runs` has a number for each size, and the last counts for the rest. */
export async function benchLive(options: readonly string[]): Promise<void> {
  const limitMs = numberOption(options, "limit", DEFAULT_LIMIT_SECONDS) * 1_000;
  const config = { detectionTimeoutMs: numberOption(options, "detection", 1_000) };
  const stops = !options.includes("--no-stop");
  const runs = numbersOption(options, "runs", [1]);
  // The priority and time slices of a node. Above it, parsing a large status or waiting for a garbage collection would
  // take whole cores from the nodes for longer than their detection time.
  raisePriority({ realTimePriority: true });

  for (const [at, resources] of numbersOption(options, "resources", SIZES).entries()) {
    for (let run = 0; run < (runs[at] ?? runs.at(-1) ?? 1); run += 1) {
      process.stdout.write(`${resources} resources\n`);
      const seconds = await withCluster({ config }, (cluster, members) =>
        measure(cluster, members, { resources, limitMs, stops }),
      );
      if (resources <= LARGEST_OF_PACEMAKER && !options.includes("--alone"))
        await compareWithPacemaker(resources, seconds);
    }
  }
}
