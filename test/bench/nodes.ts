// Benchmarks scaling with the number of nodes: view changes, configuration changes and network traffic. Runs up to 16
// nodes as processes in network namespaces, and the membership and kernels of up to 64 in virtual time. Uses two links
// and the default timeouts.

import { randomUUID } from "node:crypto";
import { setTimeout as wait } from "node:timers/promises";
import { change } from "../../runtime/cli/demo/operator.ts";
import { parseXml } from "../../runtime/formats/xml.ts";
import type { KernelMessage } from "../../runtime/kernel/messages.ts";
import { ENCRYPTION_OVERHEAD_BYTES } from "../../runtime/node/network/encryption.ts";
import { createDatagramCodec } from "../../runtime/protocol/codec-datagram.ts";
import { bundle, compress, createMessageCodec } from "../../runtime/protocol/codec-message.ts";
import { type Cluster, configuration } from "../lab/cluster.ts";
import { requires } from "../lab/requires.ts";
import { MembershipNet } from "../sim/membership-net.ts";
import { property, Cluster as SimulatedCluster } from "../unit/kernel/cluster.ts";
import { changesPerSecond, WRITERS } from "./cib.ts";
import { numberOption, numbersOption } from "./options.ts";
import { sentBytes } from "./processes.ts";
import { type Member, raisePriority, withCluster } from "./with-cluster.ts";

const DEFAULT_SECONDS = 5;
const SIMULATED_CHANGES = 1_000;
const TIMES = { detectionTimeoutMs: 1_000, heartbeatIntervalMs: 200 };
/** Sixteen nodes on two cores can wait more than a second for the CPU. */
const LONG_TIMEOUTS = { ...TIMES, detectionTimeoutMs: 5_000, persistTimeoutMs: 30_000 };
/** Ethernet, IPv4, UDP. */
const HEADER_BYTES = 42;
/** Extra bytes of a real incarnation number, which comes from the clock, over a simulated one. */
const INCARNATION_BYTES = 8;

function sentByAll(members: readonly Member[]): number {
  return members.reduce((sum, { client }) => sum + sentBytes(client.hello.pid), 0);
}

async function measure(
  cluster: Cluster,
  members: readonly [Member, ...Member[]],
  phaseSeconds: number,
): Promise<string> {
  const [{ client }] = members;
  const text = configuration(cluster, { fencing: "", resources: "", options: { "stonith-enabled": "false" } });
  await change(client, [{ edit: "replace-configuration", element: parseXml(text) }], "fence nobody");
  const clients = members.map((member) => member.client);
  await changesPerSecond(clients, phaseSeconds);
  const [beganMs, began] = [performance.now(), sentByAll(members)];
  const rate = await changesPerSecond(clients, phaseSeconds);
  const [seconds, between] = [(performance.now() - beganMs) / 1_000, sentByAll(members)];
  await wait(phaseSeconds * 1_000);
  const idle = (sentByAll(members) - between) / phaseSeconds;
  const each = ((between - began) / seconds - idle) / rate;
  const viewMs = await new Promise<number>((resolve, reject) => {
    let silentMs = Number.NaN;
    const listening = client.subscribe(0, (push) => {
      if (push.push !== "event") return;
      if (push.event.code === "peer-silent") silentMs = push.event.epochMs;
      if (push.event.kind === "standing") resolve(push.event.epochMs - silentMs);
    });
    listening.then(() => cluster.signal((members.at(-1) ?? members[0]).node, "SIGKILL"), reject);
  });
  return `an idle node sends ${(idle / members.length / 1e3).toFixed(0)} kB/s; ${rate.toFixed(0)} changes/s of ${(each / 1e3).toFixed(1)} kB each; able to act ${viewMs} ms after a death was noticed`;
}

function simulate(nodes: number): string {
  const net = new MembershipNet({ nodes, links: 2, ...TIMES });
  const codec = createDatagramCodec();
  net.startAll();
  net.run(2_100);
  let bytes = 0;
  net.filter = (_from, _to, _link, datagram) => {
    const incarnations = 1 + (datagram.type === "heartbeat" ? datagram.heard.length : 0);
    bytes +=
      codec.encode(datagram).length + incarnations * INCARNATION_BYTES + ENCRYPTION_OVERHEAD_BYTES + HEADER_BYTES;
    return true;
  };
  net.run(1_000);
  net.filter = () => true;
  net.crash(nodes);
  if (!net.runUntil(() => net.agree(net.ids.slice(0, -1)), 5_000)) throw new Error("No view was formed.");
  const noticed = net.events.find(({ effect }) => effect.type === "note" && effect.code === "peer-silent");
  const viewMs = net.nowMs - (noticed?.atMs ?? Number.NaN);
  return `an idle node sends ${(bytes / nodes / 1e3).toFixed(0)} kB/s; a view ${viewMs.toFixed(1)} ms after a death was noticed`;
}

/**
 * Simulates only the kernels, on one core, with a disk latency of 1 ms. Messages to the same peer within 1 ms are
 * batched.
 */
function simulateChanges(nodes: number): string {
  const cluster = new SimulatedCluster({ nodes, wire: (message) => message });
  cluster.view([...cluster.nodes.keys()]);
  cluster.run(20);
  const batches = new Map<string, KernelMessage[]>();
  let done = 0;
  cluster.onEffect = ({ id }, effect) => {
    if (effect.type === "answer" && effect.outcome.outcome === "done") done += 1;
    if (effect.type !== "send") return;
    const key = `${cluster.nowMs} ${id} ${effect.to}`;
    batches.set(key, [...(batches.get(key) ?? []), effect.message]);
  };
  const beganMs = performance.now();
  for (let requested = 0; done < SIMULATED_CHANGES; cluster.run(1)) {
    for (; requested < done + WRITERS; requested += 1)
      cluster.ask(1 + (requested % nodes), {
        id: randomUUID(),
        edits: [property(`bench-${requested % WRITERS}`, `${requested}`)],
      });
  }
  const rate = done / ((performance.now() - beganMs) / 1_000);
  const codec = createMessageCodec();
  let bytes = 0;
  for (const messages of batches.values())
    bytes += compress(bundle(messages.map((message) => codec.encode(message)))).length;
  return `${rate.toFixed(0)} changes/s of ${(bytes / done / 1e3).toFixed(1)} kB each, without headers`;
}

/** Prints a line for each number of nodes. */
export async function benchNodes(options: readonly string[]): Promise<void> {
  for (const nodes of [3, 8, 16, 32, 64])
    process.stdout.write(`${nodes} simulated nodes: ${simulate(nodes)}; ${simulateChanges(nodes)}\n`);
  const lacking = requires("namespaces");
  if (lacking) throw new Error(lacking);
  const seconds = numberOption(options, "seconds", DEFAULT_SECONDS);
  raisePriority();
  for (const nodes of numbersOption(options, "nodes", [3, 8, 16]))
    process.stdout.write(
      `${nodes} nodes: ${await withCluster({ nodes, networks: true, config: LONG_TIMEOUTS }, (cluster, members) => measure(cluster, members, seconds))}\n`,
    );
}
