// Breaks down failover time after detection, step by step. One of three nodes loses power while its BMC keeps
// responding. The service is a dummy, so its start time is negligible. Each run uses a new cluster, so it measures the
// nodes' first failover.

import { setTimeout as wait } from "node:timers/promises";
import { change } from "../../runtime/cli/demo/operator.ts";
import { parseXml } from "../../runtime/formats/xml.ts";
import type { ClusterEvent } from "../../runtime/services/messages.ts";
import { FakeBmc } from "../../runtime/testing/devices/bmc.ts";
import { type ServedDevice, serveUdp } from "../../runtime/testing/devices/serve.ts";
import { type Cluster, configuration, dummy, pairs, WAIT_MS } from "../lab/cluster.ts";
import { median } from "./figures.ts";
import { numberOption } from "./options.ts";
import { type Member, raisePriority, withCluster } from "./with-cluster.ts";

/** Idle time before the power cut. After a minute, each node has read the power status once. */
const QUIET_SECONDS = 65;
/** Each step ends with an event of this code. */
const STEPS = { view: "view", quorum: "primary", fence: "fenced", start: "start-done" };

/** Collects events until the first one with this code for `app`. */
function eventsUntil({ client }: Member, code: string, act: () => Promise<void>): Promise<readonly ClusterEvent[]> {
  return new Promise((resolve, reject) => {
    const events: ClusterEvent[] = [];
    setTimeout(() => reject(new Error(`No ${code}: ${JSON.stringify(events)}`)), WAIT_MS).unref();
    const listening = client.subscribe(0, (push) => {
      if (push.push !== "event") return;
      events.push(push.event);
      if (push.event.code === code && push.event.resource === "app") resolve(events);
    });
    listening.then(act).catch(reject);
  });
}

function withBmc(cluster: Cluster, victim: string, { address, port }: ServedDevice): string {
  const login = { username: "admin", password: "secret", cipherSuite: "3" };
  const parameters = pairs("bmc", {
    addresses: address,
    port: `${port}`,
    ...login,
    pcmk_host_map: `${victim}:${address}`,
  });
  return configuration(cluster, {
    fencing: `<primitive id="bmc" class="stonith" type="systole:ipmi"><instance_attributes id="bmc-parameters">${parameters}</instance_attributes></primitive>`,
    resources: dummy("app", "10s"),
    constraints: `<rsc_location id="first" rsc="app" node="${victim}" score="100"/>`,
  });
}

/** Returns the milliseconds of each step. */
async function measure(
  cluster: Cluster,
  members: readonly Member[],
  who: string,
  quietMs: number,
): Promise<Record<string, number>> {
  const [first, next, last] = members;
  if (first === undefined || next === undefined || last === undefined) throw new Error("Three nodes are needed.");
  const [victim, survivor] = who === "coordinator" ? [first, next] : [last, first];
  const bmc = await serveUdp(new FakeBmc());
  try {
    const element = parseXml(withBmc(cluster, victim.node.name, bmc));
    await eventsUntil(first, STEPS.start, () =>
      change(first.client, [{ edit: "replace-configuration", element }], "start"),
    );
    await wait(quietMs);
    const cutMs = Date.now();
    const events = await eventsUntil(survivor, STEPS.start, () => {
      cluster.signal(victim.node, "SIGKILL");
      return cluster.powerOff(victim.node);
    });
    const whenMs = (code: string) => events.findLast((event) => event.code === code)?.epochMs ?? Number.NaN;
    const figures: Record<string, number> = {};
    let beforeMs = whenMs("peer-silent");
    for (const [name, code] of Object.entries(STEPS)) {
      figures[name] = whenMs(code) - beforeMs;
      beforeMs = whenMs(code);
    }
    return { ...figures, "after the detection": beforeMs - whenMs("peer-silent"), "after the cut": beforeMs - cutMs };
  } finally {
    await bmc.close();
  }
}

/** Prints the medians for the failure of a member and of the coordinator. */
export async function benchPowerCut(options: readonly string[]): Promise<void> {
  const config = { detectionTimeoutMs: numberOption(options, "detection", 1_000) };
  const quietMs = numberOption(options, "quiet", QUIET_SECONDS) * 1_000;
  raisePriority();
  for (const who of ["member", "coordinator"]) {
    const runs: Record<string, number>[] = [];
    while (runs.length < numberOption(options, "runs", 3))
      runs.push(await withCluster({ config }, (cluster, members) => measure(cluster, members, who, quietMs)));
    const medians = Object.keys(runs[0] ?? {}).map((name) => `${name} ${median(runs.map((run) => run[name] ?? 0))}`);
    process.stdout.write(`the ${who} loses its power, in ms: ${medians.join(", ")}\n`);
  }
}
