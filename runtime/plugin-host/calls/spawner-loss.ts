// Repeats a call whose programs may have been lost with the spawner. A stop that failed for that reason would have its node fenced, and a monitor would
// restart a healthy service.

import { resourceStarts } from "../../os/programs/spawner/start-queue.ts";
import type { AgentCall, AgentOutcome } from "../../services/calls.ts";
import type { CallPlan } from "./calls.ts";

/** An interrupted start may have launched a service that its agent cannot see yet, so it is never repeated. */
const REPEATABLE: ReadonlySet<string> = new Set<AgentCall["verb"]>(["monitor", "stop", "demote"]);

export function repeatedAfterSpawnerLoss({ verb }: AgentCall, plan: CallPlan<AgentOutcome>): CallPlan<AgentOutcome> {
  if (!REPEATABLE.has(verb)) return plan;
  return {
    ...plan,
    async perform(lifetime) {
      const { lostSpawners } = resourceStarts;
      const first = plan.perform(lifetime);
      // Whatever its outcome: an agent may have taken a lost program for a negative answer.
      await first.catch(() => undefined);
      return await (resourceStarts.lostSpawners === lostSpawners || lifetime.isOver ? first : plan.perform(lifetime));
    },
  };
}
