// `npm run soak -- plans`: compares this scheduler with that of release 7e4af94 on realistic clusters with faults.
//
// It passes if the verifier objects to no plan, every difference is in one of the classes of classes.ts, and an upgrade
// moves nothing: where the release starts, stops, promotes and fences nothing, neither does this scheduler.

import { existsSync, mkdirSync, writeFileSync } from "node:fs";
import { availableParallelism } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { formatXml } from "../../../runtime/formats/xml.ts";
import { type Element, withAttributes } from "../../../runtime/kernel/cib/element.ts";
import { groupBy } from "../../../runtime/kernel/objects.ts";
import { REFERENCE_CASES } from "../../reference-cases.ts";
import { releaseProgram } from "../../releases.ts";
import { randomCluster } from "./clusters.ts";
import { Dice } from "./dice.ts";
import { planWithRelease } from "./release.ts";
import { type Episode, randomStory, referenceStories, type Story } from "./stories.ts";
import { FAILURES, judge } from "./verdict.ts";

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

/** Enough to make up for the start of the release's process. */
const STORIES_AT_ONCE = 1000;
/**
 * While the release plans for some lanes, this process plans for another. It could not keep up with more than three.
 */
const LANES = Math.min(3, availableParallelism() + 1);

export async function plans(args: readonly string[]): Promise<boolean> {
  const { values } = parseArgs({ args: [...args], options: OPTIONS });
  const { show, save, cases } = values;
  const count = show === undefined ? Number(values.clusters) : 1;
  const stories = Array.from({ length: count }, (_, index) => randomStory(Number(show ?? values.seed) + index));
  const references = show === undefined && existsSync(cases) ? [...referenceStories(cases)] : [];
  if (show !== undefined) print(randomCluster(new Dice(Number(show))).lines.join("\n"));
  if (save !== undefined) mkdirSync(save, { recursive: true });

  const failed = new Set<Story>();
  // For each phase, the verdict on a story's first plan that is not equivalent.
  const verdicts = { start: new Map<Story, string>(), fault: new Map<Story, string>() };
  await play(values.release ?? releaseProgram("7e4af94"), [...stories, ...references], (story, episode, reference) => {
    const { verdict, details = [] } = judge(episode, reference) ?? {};
    if (verdict === undefined) return;

    const { name, phase, events, cib, nowEpochSeconds } = episode;
    if (phase !== "reference" && (verdicts[phase].get(story) ?? "slower") === "slower")
      verdicts[phase].set(story, verdict);
    if (FAILURES.includes(verdict)) failed.add(story);

    const heading = `${name} ${verdict} [${events.join("; ")}]`;
    if (show !== undefined) print([heading, ...details].join("\n  "));
    else if (FAILURES.includes(verdict)) print(heading);

    if (save === undefined) return;
    const dated = withAttributes(cib, { "execution-date": `${nowEpochSeconds}` });
    writeFileSync(join(save, `${verdict}-${name}.xml`), formatXml(dated));
  });

  print(`At the first start: ${tally(count, [...verdicts.start.values()])}`);
  print(`After the faults: ${tally(count, [...verdicts.fault.values()])}`);
  print(`${count} clusters, ${references.length} reference cases, ${failed.size} failed`);
  return failed.size === 0;
}

function tally(clusters: number, verdicts: readonly string[]): string {
  const equivalent = clusters - verdicts.filter((verdict) => verdict !== "slower").length;
  const counts = [...groupBy(verdicts.toSorted(), (verdict) => verdict)].map(([name, all]) => `${all.length} ${name}`);
  return [`${equivalent} equivalent`, ...counts].join(", ");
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
