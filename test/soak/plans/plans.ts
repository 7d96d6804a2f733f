// `npm run soak -- plans`: every cluster comes to rest without harm. With --upgrade: what the last release has brought
// to rest stays so.

import { parseArgs } from "node:util";
import { harmIn, harmOfUpgrade } from "./judge.ts";
import { releasedScheduler } from "./release.ts";
import { FAMILIES } from "./stories.ts";

const OPTIONS = {
  families: { type: "string", default: Object.keys(FAMILIES).join() },
  /** Of each random family. */
  clusters: { type: "string", default: "20000" },
  seed: { type: "string", default: "1" },
  upgrade: { type: "boolean" },
  /** Prints the configurations and plans of the clusters with these names. */
  show: { type: "string" },
} as const;

export async function plans(args: readonly string[]): Promise<boolean> {
  const { values } = parseArgs({ args: [...args], options: OPTIONS });
  const shown = values.show?.split(",");
  const log = shown && print;
  const seeds = Array.from({ length: Number(values.clusters) }, (_, index) => Number(values.seed) + index);
  const release = values.upgrade ? await releasedScheduler() : undefined;

  let passes = true;
  for (const family of values.families.split(",")) {
    const storiesOf = new Map(Object.entries(FAMILIES)).get(family);
    if (storiesOf === undefined) throw new Error(`There is no family "${family}". Use ${OPTIONS.families.default}.`);

    const startMs = performance.now();
    const count = { judged: 0, harmed: 0 };
    for (const story of storiesOf(shown?.map(Number) ?? seeds)) {
      if (shown?.includes(story.name) === false) continue;

      const harm = release === undefined ? harmIn(story, log) : harmOfUpgrade(story, release, log);
      count.judged += 1;
      if (harm === undefined) continue;

      count.harmed += 1;
      print(`${family} ${story.name} ${harm}`);
    }

    print(
      `${family}: ${count.harmed} of ${count.judged} harmed, in ${Math.round((performance.now() - startMs) / 1000)} s`,
    );
    passes &&= count.harmed === 0 && count.judged > 0;
  }
  return passes;
}

function print(line: string): void {
  process.stdout.write(`${line}\n`);
}
