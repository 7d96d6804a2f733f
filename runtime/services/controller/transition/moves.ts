// Progress of a transition, including the resources that it moves between nodes.

import { memoize } from "../../../kernel/objects.ts";
import type { GraphAction } from "../../transition.ts";
import type { TransitionRun } from "./run.ts";

export interface ResourceMove {
  readonly resource: string;
  readonly from: string;
  readonly to: string;
  /** `migrating`: live migration. */
  readonly step: "waiting" | "stopping" | "stopped" | "starting" | "migrating";
}

export interface TransitionStatus {
  readonly number: number;
  readonly actions: number;
  readonly confirmed: number;
  readonly reason: string;
  readonly moves: readonly ResourceMove[];
}

export function progressOf(run: TransitionRun): TransitionStatus {
  const { number, size: actions, confirmed, reason } = run;
  return { number, actions, confirmed, reason, moves: movesOf(run) };
}

/** The action that ends a resource on one node, and the one that begins it on another, or on the same. */
type Pair = readonly [end: GraphAction, begin: GraphAction];

/** Cached, because every status request reads it. */
const pairsOf = memoize((run: TransitionRun): readonly Pair[] => {
  const ending = new Map<string, GraphAction>();
  for (const { action } of run.graph.synapses) {
    const { primitive, operation } = action;
    const isLive = operation === "migrate_to";
    // In a live migration, the stop only cleans up afterwards.
    if (primitive !== undefined && (isLive || (operation === "stop" && !ending.has(primitive.id))))
      ending.set(primitive.id, action);
  }
  return run.graph.synapses.flatMap(({ action }): Pair[] => {
    const end = ending.get(action.primitive?.id ?? "");
    const begins = action.operation === (end?.operation === "migrate_to" ? "migrate_from" : "start");
    return end !== undefined && begins ? [[end, action]] : [];
  });
});

function movesOf(run: TransitionRun): ResourceMove[] {
  return pairsOf(run).flatMap(([end, action]): ResourceMove[] => {
    const resource = action.primitive?.id ?? "";
    const isLive = end.operation === "migrate_to";
    const { node: from = "" } = end;
    const { node: to = "" } = action;
    const ended = run.stateOf(end.id);
    const begun = run.stateOf(action.id);
    if (from === to || begun === "confirmed" || begun === "failed" || ended === "failed") return [];
    const isBusy = ended === "started" || begun === "started";
    if (isLive) return [{ resource, from, to, step: isBusy || ended === "confirmed" ? "migrating" : "waiting" }];
    const step = begun === "started" ? "starting" : ended === "confirmed" ? "stopped" : isBusy ? "stopping" : "waiting";
    return [{ resource, from, to, step }];
  });
}
