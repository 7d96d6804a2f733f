// `npm run soak -- plans`: compares this scheduler with that of release 7e4af94 on realistic clusters with faults.
//
// It passes if 99 % of the clusters get equivalent plans after their faults, the verifier objects to no plan, and an upgrade moves nothing: where the release
// starts, stops, promotes and fences nothing, neither does this scheduler.

import { existsSync, mkdirSync, writeFileSync } from "node:fs";
import { availableParallelism } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { transitionElement } from "../../../runtime/compat/transition-xml.ts";
import { formatXml } from "../../../runtime/compat/xml.ts";
import { type Element, withAttributes } from "../../../runtime/kernel/cib/element.ts";
import { md5Hex } from "../../../runtime/os/md5.ts";
import { schedule } from "../../../runtime/services/scheduler/schedule.ts";
import { inRunningOrder, isEquivalent, planDifferences, planSteps } from "../../plan-equivalence.ts";
import { REFERENCE_CASES } from "../../reference-cases.ts";
import { releaseProgram } from "../../releases.ts";
import { randomCluster } from "./clusters.ts";
import { Dice } from "./dice.ts";
import { planWithRelease } from "./release.ts";
import { type Episode, randomStory, referenceStories, type Story } from "./stories.ts";

const OPTIONS = {
  clusters: { type: "string", default: "10000" },
  seed: { type: "string", default: "1" },
  /** Prints the configuration and all differences of one seed. */
  show: { type: "string" },
  /** A directory for the CIBs whose plans differ. */
  save: { type: "string" },
  cases: { type: "string", default: REFERENCE_CASES },
  /** The release's systole.mjs, if it is not to be built from the history. */
  release: { type: "string" },
} as const;

const REQUIRED_SHARE = 0.99;
/** Enough to make up for the start of the release's process. */
const STORIES_AT_ONCE = 1000;
/** While the release plans for some lanes, this process plans for another. It could not keep up with more than three. */
const LANES = Math.min(3, availableParallelism() + 1);
const DISTURBING = new Set(["start", "stop", "promote", "demote", "migrate_to", "migrate_from", "stonith"]);

/** The gravest first. `start` is a difference before any fault. `unstuck`: the same operations, which the release orders in a cycle. */
const VERDICTS = ["unsafe", "moves", "different", "start", "unstuck", "slower"] as const;

interface Finding {
  readonly verdict: (typeof VERDICTS)[number];
  readonly details: readonly string[];
}

export async function plans(args: readonly string[]): Promise<boolean> {
  const { values } = parseArgs({ args: [...args], options: OPTIONS });
  const { show, save, cases } = values;
  const count = show === undefined ? Number(values.clusters) : 1;
  const stories = Array.from({ length: count }, (_, index) => randomStory(Number(show ?? values.seed) + index));
  const references = show === undefined && existsSync(cases) ? [...referenceStories(cases)] : [];
  if (show !== undefined) print(randomCluster(new Dice(Number(show))).lines.join("\n"));
  if (save !== undefined) mkdirSync(save, { recursive: true });

  const found = new Map(VERDICTS.map((verdict) => [verdict, new Set<Story>()]));
  await play(values.release ?? releaseProgram("7e4af94"), [...stories, ...references], (story, episode, reference) => {
    const finding = judge(episode, reference);
    if (finding === undefined) return;
    const isRepeated = found.get(finding.verdict)?.has(story) === true;
    if (isRepeated && show === undefined) return;
    found.get(finding.verdict)?.add(story);

    const { name, events, cib, nowEpochSeconds } = episode;
    const details =
      show === undefined ? finding.details.slice(0, 1).map((line) => line.split(" (")[0]) : finding.details;
    if (show !== undefined || finding.verdict !== "slower")
      print(`${name} ${finding.verdict} [${events.join("; ")}]\n  ${details.join("\n  ")}`);
    if (save === undefined) return;
    const dated = withAttributes(cib, { "execution-date": `${nowEpochSeconds}` });
    writeFileSync(join(save, `${finding.verdict}-${name}.xml`), formatXml(dated));
  });

  const [unsafe, moves, different = 0, start, unstuck, slower] = [...found.values()].map(({ size }) => size);
  const share = count === 0 ? 1 : 1 - different / count;
  print(
    `${count} clusters, ${references.length} reference cases: ${(100 * share).toFixed(2)} % equivalent after faults, ` +
      `${start} differ in their first start, ${unstuck} finish only here, ${slower} slower, ${unsafe} unsafe, ${moves} moved by an upgrade`,
  );
  return share >= REQUIRED_SHARE && unsafe === 0 && moves === 0;
}

function print(line: string): void {
  process.stdout.write(`${line}\n`);
}

type OnPlan = (story: Story, episode: Episode, graph: Element) => void;

async function play(program: string, stories: Story[], onPlan: OnPlan): Promise<void> {
  const width = Math.min(STORIES_AT_ONCE, Math.ceil(stories.length / LANES));
  await Promise.all(Array.from({ length: LANES }, () => playLane(program, stories, width, onPlan)));
}

/** Takes up to `width` of the stories and advances them in step, so that one run of the release serves them all. */
async function playLane(program: string, stories: Story[], width: number, onPlan: OnPlan): Promise<void> {
  const waiting: { story: Story; moment: Episode }[] = [];
  const enqueue = (story: Story, next: IteratorResult<Episode, void>) => {
    if (next.done !== true) waiting.push({ story, moment: next.value });
  };

  while (stories.length + waiting.length > 0) {
    for (const story of stories.splice(0, width - waiting.length)) enqueue(story, story.next());
    await planWithRelease(program, waiting.splice(0), ({ story, moment }, graph) => {
      onPlan(story, moment, graph);
      enqueue(story, story.next(graph));
    });
  }
}

function judge({ cib, nowEpochSeconds, phase }: Episode, reference: Element): Finding | undefined {
  // `simulate`, which plans for the release, takes secrets to be removed.
  const { graph, problems } = schedule(cib, { nowEpochSeconds, md5Hex, secretsRemoved: true });
  const plan = transitionElement(graph, 1);
  const differences = planDifferences(reference, plan);
  const details = Object.entries(differences).flatMap(([kind, items]) =>
    items.map((item: string) => `${kind}: ${item}`),
  );

  const objections = problems.filter(({ code }) => code === "plan-unsafe").map(({ text }) => text);
  if (objections.length > 0) return { verdict: "unsafe", details: [...objections, ...details] };
  if (disturbs(plan) && !disturbs(reference)) return { verdict: "moves", details };
  if (phase === "reference" || details.length === 0) return undefined;
  if (isEquivalent(differences)) return { verdict: "slower", details };
  const hasSameOperations = differences.missing.length + differences.extra.length === 0;
  if (hasSameOperations && !canFinish(reference) && canFinish(plan)) return { verdict: "unstuck", details };
  return { verdict: phase === "start" ? "start" : "different", details };
}

function canFinish(graph: Element): boolean {
  const steps = planSteps(graph);
  return inRunningOrder(steps).size === steps.size;
}

function disturbs(graph: Element): boolean {
  return [...planSteps(graph).values()].some(
    ({ action }) => action.name !== "pseudo_event" && DISTURBING.has(action.attributes["operation"] ?? ""),
  );
}
