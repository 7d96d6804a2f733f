// Violation: a change is reported as refused, but is in the configuration. Requests with an earlier attempt that was
// unanswered or "unknown" do not count: their refusal proves nothing.

import type { Checker, Observation } from "../observations.ts";
import { committedOf } from "./registers.ts";

interface TrackedRequest {
  readonly value: number;
  open: number;
  uncertain: boolean;
}

export class ChangeRefusedAndMade implements Checker {
  readonly name = "change-refused-and-made";
  readonly sees = ["change-asked", "change-sent", "change-answered", "committed"] as const;
  readonly #requests = new Map<string, TrackedRequest>();
  /** By value: the request that was refused. */
  readonly #refused = new Map<number, string>();
  readonly #applied = new Set<number>();

  see(seen: Observation): string | undefined {
    switch (seen.seen) {
      case "change-asked":
        if (seen.register !== undefined)
          this.#requests.set(seen.request.id, { value: seen.register.value, open: 0, uncertain: false });
        return undefined;
      case "change-sent": {
        const tracked = this.#requests.get(seen.requestId);
        if (tracked === undefined) return undefined;
        tracked.uncertain ||= tracked.open > 0;
        tracked.open += 1;
        return undefined;
      }
      case "change-answered":
        return this.#answered(seen);
      case "committed":
        for (const value of committedOf(seen.cib).registers) {
          if (value === 0 || this.#applied.has(value)) continue;
          this.#applied.add(value);
          const request = this.#refused.get(value);
          if (request !== undefined) return `${request} was refused, and ${seen.node.name} has it`;
        }
        return undefined;
      default:
        return undefined;
    }
  }

  #answered(seen: Extract<Observation, { seen: "change-answered" }>): string | undefined {
    const tracked = this.#requests.get(seen.requestId);
    if (tracked === undefined) return undefined;
    tracked.open -= 1;
    if (seen.outcome.outcome === "unknown") tracked.uncertain = true;
    if (seen.outcome.outcome !== "refused" || tracked.uncertain || tracked.open > 0) return undefined;
    if (this.#applied.has(tracked.value)) return `${seen.requestId} is made, and then refused: ${seen.outcome.reason}`;
    this.#refused.set(tracked.value, seen.requestId);
    return undefined;
  }
}
