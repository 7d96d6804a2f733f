// Measures the gap in a client's requests to a virtual IP with nginx after a power cut: Systole and Pacemaker with IPMI
// fencing, and keepalived, which does not fence. All clusters are up together, and lose a node in turn.

import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { KEEP_MS } from "../../runtime/plugin-host/sandbox/idle-exit.ts";
import type { ClusterEvent } from "../../runtime/services/messages.ts";
import { eventually } from "../eventually.ts";
import { gapsBetween } from "../lab/client.ts";
import { requires } from "../lab/requires.ts";
import { type Scope, withScope } from "../scope.ts";
import { reportComparison } from "./comparison.ts";
import { median } from "./figures.ts";
import { numberOption } from "./options.ts";
import { type Contender, type Layout, startKeepalived, startPacemaker, startSystole } from "./takeover-contenders.ts";
import { type Answer, REQUEST_INTERVAL_MS, startClient, VICTIM } from "./takeover-devices.ts";

export const PROGRAMS = { nginx: "nginx-light", arping: "iputils-arping", ipmi_sim: "openipmi" };
export const PEER_PROGRAMS = {
  pacemakerd: "pacemaker",
  corosync: "corosync",
  "/usr/lib/ocf/resource.d/heartbeat/IPaddr2": "resource-agents",
  "/usr/sbin/fence_ipmilan": "fence-agents",
  ipmitool: "ipmitool",
  keepalived: "keepalived",
};
export const DEFAULT_DETECTION_MS = 1_000;
/** The client also runs this long before and after the gap: a second gap belongs to the same event. */
const SETTLE_MS = 1_000;
/** The longest interval between heartbeats among the contenders. The cut comes at a random moment in it. */
const HEARTBEAT_MS = 1_000;

/** Milliseconds by name. */
type Figures = Readonly<Record<string, number>>;

interface Entry {
  readonly product: "Systole" | "Pacemaker" | "keepalived";
  readonly layout: Layout;
  /** Undefined: the product's defaults. */
  readonly detectionMs: number | undefined;
}

interface Result extends Entry {
  readonly runs: readonly Figures[];
}

function entriesFor(detectionMs: number, isAlone: boolean): readonly Entry[] {
  const ours = [...new Set([DEFAULT_DETECTION_MS, detectionMs])].flatMap((ms): Entry[] => [
    { product: "Systole", layout: "clone", detectionMs: ms },
    { product: "Systole", layout: "group", detectionMs: ms },
  ]);
  const peers = [undefined, detectionMs].flatMap((ms): Entry[] => [
    { product: "keepalived", layout: "clone", detectionMs: ms },
    { product: "Pacemaker", layout: "group", detectionMs: ms },
  ]);
  return isAlone ? ours : [...ours, ...peers];
}

function nameOf({ product, layout, detectionMs }: Entry): string {
  const timing = detectionMs === undefined ? "defaults" : `detection ${detectionMs} ms`;
  return `${product}, ${layout === "clone" ? "nginx on all nodes" : "nginx moves"}, ${timing}`;
}

function start(scope: Scope, { product, layout, detectionMs }: Entry): Promise<Contender> {
  if (product === "Systole") return startSystole(scope, layout, detectionMs ?? DEFAULT_DETECTION_MS);
  return product === "Pacemaker" ? startPacemaker(scope, detectionMs) : startKeepalived(scope, detectionMs);
}

function longestGapMs(answers: readonly Answer[]): number {
  return gapsBetween(answers.map(({ epochMs }) => epochMs))[0]?.durationMs ?? 0;
}

/**
 * Splits the time between two answers by Systole's events. The first answer comes before the last start is reported, so
 * its step is negative.
 */
async function stepsOf(all: readonly ClusterEvent[], layout: Layout, last: Answer, first: Answer): Promise<Figures> {
  const events = () => all.filter(({ epochMs }) => epochMs > last.epochMs);
  const whenMs = async (code: string, resource?: string): Promise<number> => {
    const find = () => events().find((event) => event.code === code && event.resource === resource);
    return (await eventually(find, `the event ${code}`, { state: events })).epochMs;
  };
  const detectedMs = await whenMs("peer-silent");
  const quorateMs = await whenMs("primary");
  const fencedMs = await whenMs("fenced");
  const addressMs = await whenMs("start-done", "address");
  const webMs = layout === "group" ? await whenMs("start-done", "web") : addressMs;
  return {
    detection: detectedMs - last.epochMs,
    "new view and quorum": quorateMs - detectedMs,
    "plan and fence": fencedMs - quorateMs,
    "start of the virtual IP": addressMs - fencedMs,
    ...(layout === "group" && { "start of nginx": webMs - addressMs }),
    "first answer": first.epochMs - webMs,
    "all after the detection": first.epochMs - detectedMs,
  };
}

/** One power cut. */
async function measure(scope: Scope, { lab, bmc, events }: Contender, layout: Layout): Promise<Figures> {
  const { answers, stop } = startClient(scope, lab);
  await eventually(() => answers.at(-1)?.node === VICTIM, `${VICTIM} answers`);
  const from = answers.length;
  await sleep(SETTLE_MS + Math.random() * HEARTBEAT_MS);
  const before = answers.slice(from);
  assert.deepEqual([...new Set(before.map(({ node }) => node))], [VICTIM], "who answered before the power cut");
  // The link goes first, so that the dying processes cannot send a FIN, an RST or a last VRRP advertisement.
  await lab.control("cut", VICTIM);
  await lab.control("kill", VICTIM);
  const first = await eventually(() => answers.slice(from).find(({ node }) => node !== VICTIM), "another node answers");
  await sleep(SETTLE_MS);
  stop();
  await bmc?.rebooted();
  const last = answers.findLast(({ node }) => node === VICTIM);
  assert.ok(last);
  return {
    gap: longestGapMs(answers.slice(answers.indexOf(last))),
    "longest gap before the cut": longestGapMs(before),
    ...(events && (await stepsOf(events, layout, last, first))),
  };
}

function spread(runs: readonly Figures[], name: string): string {
  const values = runs.map((run) => run[name] ?? Number.NaN);
  return `${Math.round(median(values))} (${Math.min(...values)} to ${Math.max(...values)})`;
}

/** Compares each peer with Systole in the same layout: both at their defaults, or both at the same detection time. */
function compare(results: readonly Result[]): void {
  const gapMs = ({ runs }: Result): number => median(runs.map((run) => run["gap"] ?? Number.NaN));
  for (const peer of results.filter(({ product }) => product !== "Systole")) {
    const ours = results.find(
      ({ product, layout, detectionMs }) =>
        product === "Systole" && layout === peer.layout && detectionMs === (peer.detectionMs ?? DEFAULT_DETECTION_MS),
    );
    assert.ok(ours);
    const name = `Virtual IP takeover, ${peer.detectionMs === undefined ? "defaults" : "same detection"}`;
    reportComparison({ name, peer: peer.product, ours: gapMs(ours), theirs: gapMs(peer), unit: "ms" });
  }
}

/** Waits until the idle agents of the standby nodes have exited, as they have in a cluster that has run for a while. */
export function untilIdle(options: readonly string[]): Promise<void> {
  return sleep(1_000 * numberOption(options, "settle", KEEP_MS / 1_000 + 5));
}

/** Like `Promise.all`, but a failure waits for the others, so that none starts a machine after the cleanup. */
export async function together<Result>(works: readonly Promise<Result>[]): Promise<Result[]> {
  await Promise.allSettled(works);
  return await Promise.all(works);
}

export async function benchTakeover(options: readonly string[]): Promise<void> {
  const isAlone = options.includes("--alone");
  const obstacle = requires("namespaces", "../shared/lab", { ...PROGRAMS, ...(isAlone ? {} : PEER_PROGRAMS) });
  if (obstacle) throw new Error(`This benchmark cannot run: ${obstacle}.`);
  const count = numberOption(options, "runs", 3);
  const entries = entriesFor(numberOption(options, "detection", DEFAULT_DETECTION_MS), isAlone);
  await withScope(async (scope) => {
    const started = await together(
      entries.map(async (entry) => ({ ...entry, contender: await start(scope, entry), runs: [] as Figures[] })),
    );
    for (let run = 1; run <= count; run += 1) {
      if (run > 1) await together(started.map(({ contender }) => contender.repair()));
      await untilIdle(options);
      for (const one of started) {
        const figures = await measure(scope, one.contender, one.layout);
        console.error(`run ${run} of ${count}: ${nameOf(one)}: ${figures["gap"]} ms`);
        one.runs.push(figures);
      }
    }
    console.log(`Longest gap between answers after a power cut, in ms: median (least to greatest) of ${count} runs.`);
    console.log(`The client opens a connection every ${REQUEST_INTERVAL_MS} ms, which is the resolution.`);
    for (const { runs, ...entry } of started) {
      console.log(`${nameOf(entry)}: ${spread(runs, "gap")}`);
      for (const figure of Object.keys(runs[0] ?? {}).slice(1)) console.log(`  ${figure}: ${spread(runs, figure)}`);
    }
    compare(started);
  });
}
