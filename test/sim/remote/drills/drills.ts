// `npm run soak -- drills`: plays the drills, and prints a line for each.

import { pathToFileURL } from "node:url";
import { Random } from "../../../../runtime/sim/random.ts";
import { numberOption, textOption } from "../../../bench/options.ts";
import { withRelease } from "../../procedures/release.ts";
import { DRILL_CASES, type DrillCase, type DrillOptions, needsRelease, playCase } from "./cases.ts";

function print(line: string): void {
  process.stdout.write(`${line}\n`);
}

/** Returns true if there were drills, and none had a violation. */
export function drills(words: readonly string[]): Promise<boolean> {
  const pattern = new RegExp(textOption(words, "only") ?? "");
  const seed = numberOption(words, "seed", 1);
  const share = 1 / numberOption(words, "every", 1);
  const sample = new Random(`drills-${seed}`);
  const cases = DRILL_CASES.filter(({ name }) => pattern.test(name) && sample.chance(share));

  const options = { seed, print: words.includes("--trace") ? print : undefined };
  if (!cases.some(needsRelease)) return playAll(cases, options);
  return withRelease(async (bundle) =>
    playAll(cases, { ...options, release: await import(`${pathToFileURL(bundle)}`) }),
  );
}

async function playAll(cases: readonly DrillCase[], options: DrillOptions): Promise<boolean> {
  const width = Math.max(0, ...cases.map(({ name }) => name.length));
  let failed = 0;
  for (const drillCase of cases) {
    const { result, violations } = await playCase(drillCase, options);
    const [violation] = violations;
    if (violation !== undefined) failed += 1;

    const finding =
      violation && `FINDING ${violation.checker} at ${(violation.atMs / 1_000).toFixed(1)} s: ${violation.text}`;
    print(`${drillCase.name.padEnd(width)}  ${finding ?? result}`);
  }

  print(`${cases.length} drills with seed ${options.seed}, ${failed} with a finding`);
  return cases.length > 0 && failed === 0;
}
