// Measures members and remote nodes in virtual time. All share this process, so memory and CPU time are those of the
// whole cluster and the simulator.

import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { formatXml } from "../../../runtime/formats/xml.ts";
import { Fleet } from "../../sim/remote/fleet.ts";

const IDLE_SECONDS = 20;

function heapMiB(): number {
  setFlagsFromString("--expose-gc");
  runInNewContext("gc()");
  return process.memoryUsage().heapUsed / 2 ** 20;
}

async function timed<Result>(work: () => Promise<Result>): Promise<readonly [Result, cpuMs: number]> {
  const before = process.cpuUsage();
  const result = await work();
  const { user, system } = process.cpuUsage(before);
  return [result, (user + system) / 1_000];
}

async function measure(size: number): Promise<string> {
  const emptyMiB = heapMiB();
  const [fleet, startMs] = await timed(() => Fleet.start(size));
  const [traffic, idleMs] = await timed(() => fleet.measure(IDLE_SECONDS * 1_000));
  const usedMiB = heapMiB() - emptyMiB;
  const cibBytes = formatXml(fleet.cib).length;
  const [, failoverMs] = await timed(() => fleet.failOver());

  const rate = (count: number): string => (count / IDLE_SECONDS).toFixed(0);
  return [
    `idle links carry ${rate(traffic.linkMessages)} messages/s and ${rate(traffic.linkBytes / 1e3)} kB/s`,
    `members send ${rate(traffic.datagrams)} datagrams/s`,
    `heap ${usedMiB.toFixed(0)} MiB, CIB ${(cibBytes / 1e6).toFixed(2)} MB`,
    `CPU time: idle ${rate(idleMs)} ms/s, start ${(startMs / 1_000).toFixed(1)} s, failover ${(failoverMs / 1_000).toFixed(1)} s`,
  ].join("; ");
}

export async function benchSimulatedNodes(sizes: readonly number[]): Promise<void> {
  for (const size of sizes) process.stdout.write(`${size} simulated remote nodes: ${await measure(size)}\n`);
}
