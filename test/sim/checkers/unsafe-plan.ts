// Violation: the verifier has dropped an action. It would otherwise hide the planner's bug from the other checkers.

import type { Checker, Observation } from "../observations.ts";

export class UnsafePlan implements Checker {
  readonly name = "unsafe-plan";
  readonly sees = ["event"] as const;

  see(seen: Observation): string | undefined {
    return seen.seen === "event" && seen.event.code === "plan-unsafe" ? seen.event.text : undefined;
  }
}
