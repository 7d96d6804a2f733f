// Benchmarks each backend with three nodes and its recommended settings: idle CPU time, failure detection time and
// throughput. The backends alternate within one run, so that machine load affects all equally.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { setTimeout as wait } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { FEATURE_LEVEL } from "../../runtime/kernel/release.ts";
import { loadConfig } from "../../runtime/node/config/config.ts";
import { readKeyFile } from "../../runtime/node/config/key.ts";
import { networkStart } from "../../runtime/node/network/worker-settings.ts";
import { Cluster, type ClusterNode, processesOf } from "../lab/cluster.ts";
import { requires } from "../lab/requires.ts";
import { COROSYNC, CorosyncRing, machinesOf } from "../lab/testbed.ts";
import type { Talk } from "./backends-talker.ts";
import { median } from "./figures.ts";
import { numberOption } from "./options.ts";
import { cpuTimeMs } from "./processes.ts";

const TALKER = fileURLToPath(new URL("./backends-talker.ts", import.meta.url));
const NO_CHAIN = { primaryNumber: 0, seniority: 0 };
/** Real-time priority, like a node's network thread. */
const REALTIME = ["chrt", "--rr", "10"];
const DEFAULT_ROUNDS = 3;
/** Time for all nodes to start and form a view. */
const DEFAULT_SETTLE_SECONDS = 15;
/** Of the idle time, and of the stream of messages. */
const DEFAULT_SECONDS = 5;

/** Three nodes on a backend. */
interface Testbed {
  readonly cluster: Cluster;
  /** Command prefix that runs a program in the node's namespaces. */
  enter(node: ClusterNode): readonly string[];
  /** Parent process of the backend's daemons on that node. */
  readonly daemons?: (node: ClusterNode) => number;
  /** Makes the machine unreachable for the others. */
  lose(node: ClusterNode): void;
  mend?(node: ClusterNode): void;
}

interface Figures {
  readonly perSecond: number;
  readonly idleMs: number;
  readonly detectionMs: number;
}

async function onNetworks(t: TestContext, config: Readonly<Record<string, unknown>>): Promise<Testbed> {
  const cluster = await Cluster.create(t, { networks: true, config: { detectionTimeoutMs: 1_000, ...config } });
  return {
    cluster,
    enter: ({ id }) => cluster.networks?.enter(id) ?? [],
    lose: (node) => cluster.signal(node, "SIGKILL"),
  };
}

async function onHeartbeat(t: TestContext): Promise<Testbed> {
  const testbed = await onNetworks(t, {});
  const { directory, nodes } = testbed.cluster;
  const parameters = { haCf: join(directory, "ha.cf"), authkeys: join(directory, "authkeys") };
  const names = nodes.map(({ name }) => name).join(" ");
  writeFileSync(parameters.haCf, `keepalive 1\ndeadtime 10\nbcast link0\nbcast link1\nnode ${names}\n`);
  writeFileSync(parameters.authkeys, "auth 1\n1 sha1 secret\n", { mode: 0o600 });
  for (const node of nodes) testbed.cluster.configure(node, { transport: { name: "heartbeat", parameters } });
  return testbed;
}

async function onCorosync(t: TestContext): Promise<Testbed> {
  const lab = new CorosyncRing(3, "--no-pacemaker");
  const config = { transport: { name: "corosync" }, detectionTimeoutMs: 10_000 };
  const cluster = await Cluster.create(t, {
    machines: machinesOf(lab),
    config,
  });
  t.after(() => lab.remove());
  return {
    cluster,
    enter: ({ name }) => lab.enter(name),
    daemons: ({ name }) => Number(lab.pid(name)),
    lose: ({ name }) => void lab.run("cut", name),
    mend: ({ name }) => void lab.run("heal", name),
  };
}

const BACKENDS: Readonly<Record<string, (t: TestContext) => Promise<Testbed>>> = {
  udp: (t) => onNetworks(t, {}),
  corosync: onCorosync,
  heartbeat: onHeartbeat,
};

/** CPU milliseconds per second of a node and its daemons. */
async function idle({ cluster, daemons }: Testbed, seconds: number): Promise<number> {
  const pids: number[] = [];
  for (const node of cluster.nodes) {
    pids.push(...(await processesOf(cluster, node, "systole.mjs")).slice(0, 1));
    if (daemons !== undefined) pids.push(daemons(node));
  }
  const ran = (): number => pids.reduce((sum, pid) => sum + cpuTimeMs(pid), 0);
  const before = ran();
  const beganMs = performance.now();
  await wait(seconds * 1_000);
  return ((ran() - before) / cluster.nodes.length / (performance.now() - beganMs)) * 1_000;
}

async function detection({ cluster, lose, mend }: Testbed): Promise<number> {
  const [one, two, victim] = cluster.nodes;
  if (one === undefined || two === undefined || victim === undefined) return Number.NaN;
  const beganMs = performance.now();
  lose(victim);
  await cluster.together(one, two);
  const tookMs = performance.now() - beganMs;
  await cluster.powerOff(victim);
  mend?.(victim);
  return tookMs;
}

async function messages({ cluster, enter }: Testbed, seconds: number): Promise<number> {
  const talkers = cluster.nodes.map((node) => {
    const program = [...REALTIME, process.execPath, "--import", import.meta.resolve("tsx"), TALKER];
    const [command = "", ...args] = [...enter(node), ...program];
    const talker = spawn(command, args, {
      stdio: ["ignore", "inherit", "inherit", "ipc"],
      serialization: "advanced",
      cwd: fileURLToPath(new URL("../..", import.meta.url)),
    });
    const config = loadConfig(node.configPath);
    const start = networkStart(config, { key: readKeyFile(config.keyFile) }, Date.now(), FEATURE_LEVEL, NO_CHAIN);
    const talk: Talk = { start, seconds };
    talker.send(talk);
    return talker;
  });
  try {
    const [sender] = talkers;
    const [perSecond] = sender === undefined ? [] : await once(sender, "message");
    return Number(perSecond);
  } finally {
    for (const talker of talkers) talker.kill("SIGKILL");
  }
}

async function measure(testbed: Testbed, settleSeconds: number, seconds: number): Promise<Figures> {
  const { cluster } = testbed;
  for (const node of cluster.nodes) cluster.start(node);
  await cluster.together(...cluster.nodes);
  const detectionMs = await detection(testbed);
  for (const node of cluster.nodes) await cluster.powerOff(node);
  // Answering status requests costs a node more than idling.
  cluster.watch.close();
  for (const node of cluster.nodes) cluster.start(node);
  await wait(settleSeconds * 1_000);
  const idleMs = await idle(testbed, seconds);
  for (const node of cluster.nodes) await cluster.powerOff(node);
  return { idleMs, detectionMs, perSecond: await messages(testbed, seconds) };
}

/** Prints each round, and the medians as a table. */
export async function benchBackends(options: readonly string[]): Promise<void> {
  const missing = requires(...COROSYNC);
  if (missing !== false) {
    process.stdout.write(`The backends cannot be measured here: ${missing}\n`);
    return;
  }
  const rounds = numberOption(options, "rounds", DEFAULT_ROUNDS);
  const settleSeconds = numberOption(options, "settle", DEFAULT_SETTLE_SECONDS);
  const seconds = numberOption(options, "seconds", DEFAULT_SECONDS);
  const chosen = Object.entries(BACKENDS).filter(([name]) => options.includes(name));
  const backends = chosen.length > 0 ? chosen : Object.entries(BACKENDS);
  const all = new Map<string, Figures[]>(backends.map(([name]) => [name, []]));
  for (let round = 1; round <= rounds; round += 1) {
    for (const [name, make] of backends) {
      // A test cluster needs a test context, which guarantees its cleanup.
      await test(`${name}, round ${round}`, async (t) => {
        const figures = await measure(await make(t), settleSeconds, seconds);
        all.get(name)?.push(figures);
        process.stdout.write(`${name}: ${JSON.stringify(figures)}\n`);
      });
    }
  }
  process.stdout.write(
    "| backend | messages of 1 KB in a second | processor time of an idle node | detection |\n|---|---|---|---|\n",
  );
  for (const [name, figures] of all) {
    const middle = (figure: keyof Figures): string => median(figures.map((one) => one[figure])).toFixed(0);
    process.stdout.write(
      `| ${name} | ${middle("perSecond")} | ${middle("idleMs")} ms | ${middle("detectionMs")} ms |\n`,
    );
  }
}
