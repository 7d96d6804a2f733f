// The process of one lane of a campaign: it gets seeds, and answers each with a result. A run needs a process to
// itself, whose timers are its watchdogs.

import { withScope } from "../../scope.ts";
import { drawPlan } from "./plan.ts";
import { type Result, runPlan } from "./run.ts";

export interface Order {
  readonly seed: number;
  readonly detectionMs: number;
}

export type Outcome = Result | { readonly error: string };

process.on("message", async ({ seed, detectionMs }: Order) => {
  const run = withScope((scope) => runPlan(scope, drawPlan(seed), detectionMs));
  const outcome: Outcome = await run.catch((error: unknown) => ({ error: String(error) }));
  process.send?.(outcome);
});

// A run that is under way removes its cluster first.
process.on("disconnect", () => process.kill(process.pid, "SIGTERM"));
