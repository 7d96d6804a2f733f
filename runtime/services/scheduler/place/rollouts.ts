// During a rollout, a container that moves is recreated out of turn. So none moves for balance or for a preference.

import { INFINITY } from "../../../model/values/score.ts";
import { hasFailed } from "../observe/queries.ts";
import type { Instance } from "../observe/state.ts";
import type { Board } from "./board.ts";
import type { Term } from "./placement.ts";
import { currentNodeOf } from "./rows.ts";
import { termOn } from "./terms.ts";

/** Outweighs a preference, but not a move or a ban. */
const SCORE = INFINITY / 2;

/** The terms that keep the containers of one bundle on their nodes. */
export function rolloutTerms({ cluster }: Board, containers: readonly Instance[]): Map<Instance, Term> {
  const terms = new Map<Instance, Term>();
  if (!containers.some(({ id }) => cluster.definitions.options.keptContainers?.has(id))) return terms;

  for (const instance of containers) {
    const node = currentNodeOf(instance);
    const stopsAnyway = hasFailed(instance) || instance.active.some(({ changed }) => changed !== undefined);
    if (node !== undefined && !stopsAnyway) terms.set(instance, termOn({ kind: "rollout", instance }, node, SCORE));
  }
  return terms;
}
