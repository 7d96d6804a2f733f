// Repeats a call whose programs may have been lost with the spawner. A stop that failed for that reason would have its node fenced, and a monitor would
// restart a healthy service.

import { resourceStarts } from "../../os/programs/spawner/start-queue.ts";
import type { AgentCall } from "../../services/calls.ts";
import type { Lifetime } from "../lifetime.ts";

/** An interrupted start may have launched a service that its agent cannot see yet, so it is never repeated. */
const REPEATABLE: ReadonlySet<string> = new Set<AgentCall["verb"]>(["monitor", "stop", "demote"]);

/** `attempt` never rejects. */
export async function repeatedAfterSpawnerLoss<Result>(
  { verb }: Pick<AgentCall, "verb">,
  lifetime: Lifetime,
  attempt: () => Promise<Result>,
): Promise<Result> {
  const { lostSpawners } = resourceStarts;
  const first = await attempt();

  // Whatever its outcome: an agent may have taken a lost program for a negative answer.
  const isLost = REPEATABLE.has(verb) && resourceStarts.lostSpawners !== lostSpawners;
  return isLost && !lifetime.isOver ? await attempt() : first;
}
