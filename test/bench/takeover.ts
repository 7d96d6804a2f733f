// Measures the gap in a client's requests to a virtual IP with nginx, at a power cut and at a planned move: Systole and
// Pacemaker with IPMI fencing, and keepalived, which does not fence. All clusters are up together, and take turns.

import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { KEEP_MS } from "../../runtime/plugin-host/sandbox/idle-exit.ts";
import type { ClusterEvent } from "../../runtime/services/messages.ts";
import { eventually } from "../eventually.ts";
import { gapsBetween } from "../lab/client.ts";
import { requires } from "../lab/requires.ts";
import { type Scope, withScope } from "../scope.ts";
import { isPaired, reportPaired } from "./against.ts";
import { reportComparison } from "./comparison.ts";
import { median } from "./figures.ts";
import { numberOption, textOption } from "./options.ts";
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

interface Started extends Entry {
  readonly contender: Contender;
}

/** A way in which the victim loses the service. */
interface Scenario {
  /** For `--only`. */
  readonly key: string;
  readonly title: string;
  /** The figure that `--against` compares. */
  readonly pairedFigure: string;
  includes(entry: Entry): boolean;
  comparisonName(peer: Entry): string;
  cause(contender: Contender): Promise<unknown>;
  /** `last`: the victim's last answer. `first`: the first of another node. */
  steps?(started: Started, last: Answer, first: Answer): Promise<Figures>;
  undo(contender: Contender): Promise<unknown>;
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

const POWER_CUT: Scenario = {
  key: "cut",
  title: "Power cut",
  pairedFigure: "all after the detection",
  includes: () => true,
  comparisonName: ({ detectionMs }) =>
    `Virtual IP takeover, ${detectionMs === undefined ? "defaults" : "same detection"}`,
  async cause({ lab }) {
    // The link goes first, so that the dying processes cannot send a FIN, an RST or a last VRRP advertisement.
    await lab.control("cut", VICTIM);
    await lab.control("kill", VICTIM);
  },
  async steps({ contender: { bmc, events }, layout }, last, first) {
    await bmc?.rebooted();
    return events === undefined ? {} : await stepsOf(events, layout, last, first);
  },
  undo: (contender) => contender.repair(),
};

const PLANNED_MOVE: Scenario = {
  key: "move",
  title: "Planned move",
  pairedFigure: "gap",
  // The detection time plays no part.
  includes: ({ product, detectionMs }) => detectionMs === (product === "Systole" ? DEFAULT_DETECTION_MS : undefined),
  comparisonName: ({ layout }) => `Planned move of ${layout === "group" ? "virtual IP and nginx" : "a virtual IP"}`,
  cause: (contender) => contender.moveAway(),
  undo: (contender) => contender.moveBack(),
};

async function measure(scope: Scope, started: Started, scenario: Scenario): Promise<Figures> {
  const { answers, stop } = startClient(scope, started.contender.lab);
  await eventually(() => answers.at(-1)?.node === VICTIM, `${VICTIM} answers`);
  const from = answers.length;
  await sleep(SETTLE_MS + Math.random() * HEARTBEAT_MS);
  const before = answers.slice(from);
  assert.deepEqual([...new Set(before.map(({ node }) => node))], [VICTIM], "who answered before");

  await scenario.cause(started.contender);
  const first = await eventually(() => answers.slice(from).find(({ node }) => node !== VICTIM), "another node answers");
  await sleep(SETTLE_MS);
  stop();

  const last = answers.findLast(({ node }) => node === VICTIM);
  assert.ok(last);
  return {
    gap: longestGapMs(answers.slice(answers.indexOf(first) - 1)),
    "longest gap before": longestGapMs(before),
    ...(await scenario.steps?.(started, last, first)),
  };
}

function valuesOf(runs: readonly Figures[], name: string): number[] {
  return runs.map((run) => run[name] ?? Number.NaN);
}

function spread(runs: readonly Figures[], name: string): string {
  const values = valuesOf(runs, name);
  return `${Math.round(median(values))} (${Math.min(...values)} to ${Math.max(...values)})`;
}

/** Compares each peer with Systole in the same layout: both at their defaults, or both at the same detection time. */
function compare(scenario: Scenario, results: readonly Result[]): void {
  const gapMs = ({ runs }: Result): number => median(valuesOf(runs, "gap"));
  for (const peer of results.filter(({ product }) => product !== "Systole")) {
    const ours = results.find(
      ({ product, layout, detectionMs }) =>
        product === "Systole" && layout === peer.layout && detectionMs === (peer.detectionMs ?? DEFAULT_DETECTION_MS),
    );
    assert.ok(ours);
    const figures = { ours: gapMs(ours), theirs: gapMs(peer), unit: "ms", runs: peer.runs.length };
    reportComparison({ name: scenario.comparisonName(peer), peer: peer.product, ...figures });
  }
}

function report(scenario: Scenario, results: readonly Result[]): void {
  const { title, pairedFigure } = scenario;
  for (const { runs, ...entry } of results) {
    const name = `${title}, ${nameOf(entry)}`;
    console.log(`${name}: ${spread(runs, "gap")}`);
    for (const figure of Object.keys(runs[0] ?? {}).slice(1)) console.log(`  ${figure}: ${spread(runs, figure)}`);
    reportPaired(`${name}, ${pairedFigure}`, median(valuesOf(runs, pairedFigure)));
  }
  compare(scenario, results);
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
  const isAlone = options.includes("--alone") || isPaired();
  const obstacle = requires("namespaces", "../shared/lab", { ...PROGRAMS, ...(isAlone ? {} : PEER_PROGRAMS) });
  if (obstacle) throw new Error(`This benchmark cannot run: ${obstacle}.`);

  const only = textOption(options, "only");
  const scenarios = [POWER_CUT, PLANNED_MOVE].filter(({ key }) => key === (only ?? key));
  if (scenarios.length === 0) throw new Error(`--only takes cut or move, not "${only}".`);
  const count = numberOption(options, "runs", 3);
  const entries = entriesFor(numberOption(options, "detection", DEFAULT_DETECTION_MS), isAlone).filter((entry) =>
    scenarios.some(({ includes }) => includes(entry)),
  );

  await withScope(async (scope) => {
    const started = await together(entries.map(async (entry) => ({ ...entry, contender: await start(scope, entry) })));
    console.log(`Longest gap between answers, in ms: median (least to greatest) of ${count} runs.`);
    console.log(`The client opens a connection every ${REQUEST_INTERVAL_MS} ms, which is the resolution.`);

    for (const scenario of scenarios) {
      const results = started.filter(scenario.includes).map((entry) => ({ ...entry, runs: [] as Figures[] }));
      for (let run = 1; run <= count; run += 1) {
        await untilIdle(options);
        for (const result of results) {
          const figures = await measure(scope, result, scenario);
          console.error(`run ${run} of ${count}: ${scenario.title}, ${nameOf(result)}: ${figures["gap"]} ms`);
          result.runs.push(figures);
        }

        const isLast = run === count && scenario === scenarios.at(-1);
        if (!isLast) await together(results.map(({ contender }) => scenario.undo(contender)));
      }
      report(scenario, results);
    }
  });
}
