// Measures the gap in a client's requests to a virtual IP with nginx when nginx is killed, and when the cable of the
// clients' network is pulled. The cluster has another network, which stays up. Systole, Pacemaker and keepalived run
// with their defaults, and meet each fault in turn.

import { setTimeout as sleep } from "node:timers/promises";
import { eventually } from "../eventually.ts";
import { gapsBetween } from "../lab/client.ts";
import { requires } from "../lab/requires.ts";
import { NODES, type Testbed } from "../lab/testbed.ts";
import { type Scope, withScope } from "../scope.ts";
import { reportComparison } from "./comparison.ts";
import { median } from "./figures.ts";
import { numberOption } from "./options.ts";
import { DEFAULT_DETECTION_MS, PEER_PROGRAMS, PROGRAMS, together, untilIdle } from "./takeover.ts";
import { type Contender, type Site, startKeepalived, startPacemaker, startSystole } from "./takeover-contenders.ts";
import { REQUEST_INTERVAL_MS, startClient, VICTIM } from "./takeover-devices.ts";

const SUBNET = "10.78.0.";
/** The client also runs this long before and after the gap. */
const SETTLE_MS = 1_000;
/** The fault comes at a random moment between two monitors. */
const MONITOR_INTERVAL_MS = 10_000;
/** Without an answer for this long, the fault counts as unnoticed. */
const LIMIT_MS = 15_000;

async function connect(lab: Testbed): Promise<void> {
  await lab.sh(
    "client",
    `ip link add br1 address 02:00:00:00:01:fe up type bridge; ip addr add ${SUBNET}254/24 dev br1`,
  );
  for (const [index, node] of NODES.entries()) {
    await lab.sh("client", `ip link add lan-${node} master br1 up type veth peer name eth1 netns ${lab.pid(node)}`);
    await lab.sh(node, `ip addr add ${SUBNET}${index + 1}/24 dev eth1; ip link set eth1 up`);
  }
}

const SITE: Site = { address: `${SUBNET}100`, device: "eth1", connect, tracksNginx: true };

/** Each is compared with the peer that has the same layout. */
const IN_GROUP = "Systole, nginx moves";
const AS_CLONE = "Systole, nginx on all nodes";

const CONTENDERS = {
  [IN_GROUP]: (scope: Scope) => startSystole(scope, "group", DEFAULT_DETECTION_MS, SITE),
  [AS_CLONE]: (scope: Scope) => startSystole(scope, "clone", DEFAULT_DETECTION_MS, SITE),
  Pacemaker: (scope: Scope) => startPacemaker(scope, undefined, SITE),
  keepalived: (scope: Scope) => startKeepalived(scope, undefined, SITE),
};

interface Fault {
  readonly name: string;
  readonly movesService?: true;
  inject(lab: Testbed): Promise<unknown>;
  heal(lab: Testbed, product: string): Promise<unknown>;
}

const FAULTS: readonly Fault[] = [
  {
    name: "Killed nginx",
    inject: (lab) => lab.sh(VICTIM, "kill -KILL $(pidof nginx)"),
    // keepalived only moves the address. A cleanup ends the backoff of repeated failures.
    heal: (lab, product) =>
      lab.sh(VICTIM, product === "keepalived" ? "nginx" : "crm_resource --cleanup; crm_resource --wait"),
  },
  {
    name: "Pulled service cable",
    movesService: true,
    inject: (lab) => lab.sh("client", `ip link set lan-${VICTIM} down`),
    heal: (lab) => lab.sh("client", `ip link set lan-${VICTIM} up`),
  },
];

/** The longest gap between two answers, or Infinity. */
async function measure(scope: Scope, { lab, events }: Contender, product: string, fault: Fault): Promise<number> {
  const { answers, stop } = startClient(scope, lab, SITE.address);
  await eventually(() => answers.at(-1)?.node === VICTIM, `${VICTIM} answers`);
  await sleep(SETTLE_MS + (product === "Pacemaker" ? Math.random() * MONITOR_INTERVAL_MS : Math.random() * SETTLE_MS));

  const from = answers.length - 1;
  const firstEvent = events?.length;
  await fault.inject(lab);
  const injectedMs = Date.now();
  // Not the first answer, which may have been on its way.
  const isServed = (): boolean => (answers.at(-1)?.epochMs ?? 0) > injectedMs + SETTLE_MS;
  await eventually(() => isServed() || Date.now() - injectedMs > LIMIT_MS, "an answer, or the limit");
  await sleep(SETTLE_MS);

  const [gap] = gapsBetween(answers.slice(from).map(({ epochMs }) => epochMs));
  const gapMs = isServed() ? (gap?.durationMs ?? 0) : Infinity;
  const steps = events
    ?.slice(firstEvent)
    .map(({ code, resource, epochMs }) => `${[code, resource].join(" ").trim()} at ${epochMs - (gap?.fromMs ?? 0)}`);
  console.error([`${fault.name}, ${product}: ${gapMs} ms`, ...(steps ?? [])].join("; "));

  stop();
  await fault.heal(lab, product);
  return gapMs;
}

function format(gapsMs: readonly number[]): string {
  const text = (gapMs: number): string => (gapMs === Infinity ? `over ${LIMIT_MS}` : `${Math.round(gapMs)}`);
  return `${text(median(gapsMs))} (${text(Math.min(...gapsMs))} to ${text(Math.max(...gapsMs))})`;
}

function report(fault: Fault, gapsMs: ReadonlyMap<string, readonly number[]>): void {
  for (const [product, gaps] of gapsMs) console.log(`${fault.name}, ${product}: ${format(gaps)}`);

  for (const [peer, product] of Object.entries({ Pacemaker: IN_GROUP, keepalived: AS_CLONE })) {
    const [ours, theirs] = [median(gapsMs.get(product) ?? []), median(gapsMs.get(peer) ?? [Infinity])];
    const runs = gapsMs.get(peer)?.length ?? 0;
    if (Number.isFinite(theirs)) reportComparison({ name: fault.name, peer, ours, theirs, unit: "ms", runs });
  }
}

export async function benchRecovery(options: readonly string[]): Promise<void> {
  const isAlone = options.includes("--alone");
  const obstacle = requires("namespaces", "../shared/lab", { ...PROGRAMS, ...(isAlone ? {} : PEER_PROGRAMS) });
  if (obstacle) throw new Error(`This benchmark cannot run: ${obstacle}.`);
  const count = numberOption(options, "runs", 3);

  await withScope(async (scope) => {
    const chosen = Object.entries(CONTENDERS).slice(0, isAlone ? 2 : undefined);
    const started = await together(chosen.map(async ([product, start]) => ({ product, ...(await start(scope)) })));

    console.log(`Longest gap between answers, in ms: median (least to greatest) of ${count} runs.`);
    console.log(`The client opens a connection every ${REQUEST_INTERVAL_MS} ms, which is the resolution.`);
    for (const fault of FAULTS) {
      const gapsMs = new Map(started.map(({ product }): [string, number[]] => [product, []]));
      for (let run = 1; run <= count; run += 1) {
        if (fault.movesService) await untilIdle(options);
        for (const { product, ...contender } of started)
          gapsMs.get(product)?.push(await measure(scope, contender, product, fault));
      }
      report(fault, gapsMs);
    }
  });
}
