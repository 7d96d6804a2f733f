// Counts false positives of the failure detector for each detection timeout and packet loss rate, idle and under CPU
// load. Each cluster has three nodes in network namespaces and one working link. Only a few clusters run at a time: all
// nodes have the same scheduling priority, and with 36 on two cores a network thread waited up to 0.9 s per second.

import { readdirSync } from "node:fs";
import { availableParallelism } from "node:os";
import { setTimeout as wait } from "node:timers/promises";
import { change } from "../../runtime/cli/demo/operator.ts";
import { parseXml } from "../../runtime/formats/xml.ts";
import { setScheduling } from "../../runtime/os/native.ts";
import { type Cluster, configuration } from "../lab/cluster.ts";
import { requires } from "../lab/requires.ts";
import { busyLoops } from "../soak/chaos/faults.ts";
import { numberOption, numbersOption } from "./options.ts";
import { type Member, raisePriority, withCluster } from "./with-cluster.ts";

/** Until then, the startup of the last clusters disturbs the others. */
const SETTLE_MS = 30_000;
/** Higher than the nodes of tests, which may run during a long measurement. A real machine has one node. */
const PRIORITY = 12;

interface Trial {
  readonly detectionTimeoutMs: number;
  readonly percent: number;
}

interface Counted extends Trial {
  falseAlarms: number;
}

async function prepare(cluster: Cluster, members: readonly [Member, ...Member[]], trial: Trial): Promise<Counted> {
  const counted = { ...trial, falseAlarms: 0 };
  const text = configuration(cluster, { fencing: "", resources: "", options: { "stonith-enabled": "false" } });
  await change(members[0].client, [{ edit: "replace-configuration", element: parseXml(text) }], "fence nobody");
  const losses = cluster.nodes.map(({ id }) => ({ from: id, link: 0, percent: trial.percent }));
  for (const { node, client } of members) {
    cluster.networks?.cable(node.id, 1, false);
    if (trial.percent > 0) cluster.networks?.sieve(node.id, losses);
    for (const thread of readdirSync(`/proc/${client.hello.pid}/task`))
      setScheduling(Number(thread), { policy: "real-time", priority: PRIORITY, inherited: false });
    await client.subscribe(0, (push) => {
      if (push.push === "event" && push.event.code === "peer-silent") counted.falseAlarms += 1;
    });
  }
  return counted;
}

/** Starts the clusters one by one, and measures once all are up. */
function withAll([trial, ...rest]: readonly Trial[], measure: (all: Counted[]) => Promise<void>): Promise<void> {
  if (trial === undefined) return measure([]);
  const config = { detectionTimeoutMs: trial.detectionTimeoutMs };
  return withCluster({ networks: true, config }, async (cluster, members) => {
    const counted = await prepare(cluster, members, trial);
    await withAll(rest, (others) => measure([counted, ...others]));
  });
}

/** Prints a line for each load, detection timeout and loss rate. */
export async function benchDetection(options: readonly string[]): Promise<void> {
  const lacking = requires("namespaces");
  if (lacking) throw new Error(lacking);
  const minutes = numberOption(options, "minutes", 10);
  const trials = numbersOption(options, "detection", [100, 200, 300, 500]).flatMap((detectionTimeoutMs) =>
    numbersOption(options, "loss", [0, 5, 20]).map((percent) => ({ detectionTimeoutMs, percent })),
  );
  raisePriority();
  const measure = async (all: Counted[]): Promise<void> => {
    await wait(SETTLE_MS);
    for (const loops of numbersOption(options, "loops", [0, 10])) {
      for (const one of all) one.falseAlarms = 0;
      const busy = busyLoops(loops * availableParallelism());
      await wait(minutes * 60_000);
      for (const loop of busy) loop.kill("SIGKILL");
      for (const { detectionTimeoutMs, percent, falseAlarms } of all) {
        const how = `${loops} busy loops a core, ${detectionTimeoutMs} ms, ${percent} % loss`;
        process.stdout.write(`${how}: ${falseAlarms} false alarms in ${minutes} minutes\n`);
      }
    }
  };
  while (trials.length > 0) await withAll(trials.splice(0, numberOption(options, "together", 3)), measure);
}
