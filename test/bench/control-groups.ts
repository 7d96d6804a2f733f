// Measures what control groups add to a planned move of an address and a daemon. Two clusters under systemd take turns:
// one with the shipped unit, and one on the fallback.

import { setTimeout as sleep } from "node:timers/promises";
import { Cluster } from "../lab/cluster.ts";
import { type SystemdMachine, systemdMachines, UNIT } from "../lab/machines/systemd.ts";
import { type Scope, withScope } from "../scope.ts";
import { median } from "./figures.ts";
import { numberOption } from "./options.ts";

const UNITS = { groups: UNIT, fallback: UNIT.replace(/^Delegate=.*$/m, "") };
/** Entering a group can wait for the kernel, unless another process has just done so. */
const PAUSE_MS = 500;

const SETUP = `systole property set stonith-enabled false
systole resource create address ip-address --param address=198.51.100.10/32 --param device=lo --group site
systole resource create worker process --param program=sleep --param arguments=3600 --group site`;

async function startCluster(scope: Scope, unit: string): Promise<Cluster<SystemdMachine>> {
  const cluster = await Cluster.create(scope, { nodes: 2, networks: true, machines: systemdMachines(() => unit) });
  await cluster.startAll();
  await cluster.sh(cluster.node("n1"), SETUP);
  return cluster;
}

/** From the plan until the address has started. It follows both stops. */
async function moveMs(cluster: Cluster<SystemdMachine>): Promise<number> {
  const node = cluster.node("n1");
  const target = (await cluster.runs(node, "worker")) === "n1" ? "n2" : "n1";
  const sinceEpochMs = Date.now();
  await cluster.sh(node, `systole resource move site ${target}`);
  await sleep(PAUSE_MS);

  const events = cluster.watch.events.filter(({ epochMs }) => epochMs >= sinceEpochMs);
  const planned = events.find(({ kind }) => kind === "transition");
  const started = events.find(({ code, resource }) => code === "start-done" && resource === "address");
  if (planned === undefined || started === undefined) throw new Error(`No move: ${JSON.stringify(events)}`);
  return started.epochMs - planned.epochMs;
}

export function benchControlGroups(options: readonly string[]): Promise<void> {
  return withScope(async (scope) => {
    const groups = await startCluster(scope, UNITS.groups);
    const fallback = await startCluster(scope, UNITS.fallback);

    const pairs: { readonly groupsMs: number; readonly fallbackMs: number }[] = [];
    for (let run = 0; run < numberOption(options, "runs", 20); run += 1)
      pairs.push({ groupsMs: await moveMs(groups), fallbackMs: await moveMs(fallback) });

    console.log(`With groups: ${median(pairs.map(({ groupsMs }) => groupsMs))} ms`);
    console.log(`On the fallback: ${median(pairs.map(({ fallbackMs }) => fallbackMs))} ms`);
    console.log(`Median difference: ${median(pairs.map(({ groupsMs, fallbackMs }) => groupsMs - fallbackMs))} ms`);
  });
}
