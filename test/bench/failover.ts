// Measures and breaks down the downtime of the demo's web address after its node fails.

import { spawnSync } from "node:child_process";
import { PROGRAM } from "../lab/cluster.ts";
import { median } from "./figures.ts";
import { numberOption } from "./options.ts";

const KILLS = ["kill", "stop", "coordinator"] as const;
const FIGURES = ["failoverMs", "detectMs", "fenceMs", "startMs"] as const;
const DEFAULT_RUNS = 10;

/** Prints each run's line, then the medians. */
export function benchFailover(options: readonly string[]): void {
  const runs = numberOption(options, "runs", DEFAULT_RUNS);
  for (const kill of KILLS) {
    const results: Record<string, number>[] = [];
    for (let run = 0; run < runs; run += 1) {
      const { stdout } = spawnSync(process.execPath, [PROGRAM, "demo", "--once", "--json", "--kill", kill], {
        encoding: "utf8",
      });
      process.stdout.write(stdout);
      const result = JSON.parse(stdout);
      if (result.ok === true) results.push(result);
      else process.exitCode = 1;
    }
    const medians = FIGURES.map(
      (figure) => `${figure} ${median(results.map((result) => result[figure] ?? Number.NaN))}`,
    );
    process.stdout.write(`medians of ${results.length} of ${runs} runs, --kill ${kill}: ${medians.join(", ")}\n`);
  }
}
