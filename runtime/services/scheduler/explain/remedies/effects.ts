// Computes the side effects of a change, as the difference between the plans with and without it.

import { given } from "../../../../kernel/objects.ts";
import { byPrimitive, type PrimitivePlan } from "../../by-primitive.ts";
import type { Schedule } from "../../result.ts";
import { actsOn, type Goal } from "./goal.ts";

/** "fences" applies to a node, the others to a resource. "waits": it would have started, but now has no node. */
export const EFFECTS = ["fences", "stops", "waits", "demotes", "restarts", "moves", "promotes", "starts"] as const;
type EffectKind = (typeof EFFECTS)[number];

export interface Effect {
  readonly effect: EffectKind;
  /** The primitive; absent when a node is fenced. */
  readonly resource?: string;
  /** For a move, the source node. */
  readonly node: string;
  /** Where a resource moves to. */
  readonly to?: string;
}

/** The desired outcome, which is not a side effect. */
export interface Objective {
  readonly resource: string;
  readonly primitives: readonly string[];
  readonly node: string;
  readonly goal: Goal;
}

const KINDS: Readonly<Record<EffectKind, { readonly harm: number; readonly text: (effect: Effect) => string }>> = {
  fences: { harm: 50, text: ({ node }) => `${node} is fenced` },
  stops: { harm: 12, text: ({ resource, node }) => `${resource} stops on ${node}` },
  waits: { harm: 8, text: ({ resource }) => `${resource} is left without a node` },
  demotes: { harm: 6, text: ({ resource, node }) => `${resource} is demoted on ${node}` },
  restarts: { harm: 4, text: ({ resource, node }) => `${resource} restarts on ${node}` },
  moves: { harm: 2, text: ({ resource, node, to }) => `${resource} moves from ${node} to ${to}` },
  promotes: { harm: 1, text: ({ resource, node }) => `${resource} is promoted on ${node}` },
  starts: { harm: 0, text: ({ resource, node }) => `${resource} starts on ${node}` },
};

/** A plan's outcome for a primitive on a node. */
type Outcome = "kept" | "restarted" | "gone" | "started" | "absent";

interface Outcomes {
  readonly runs: Map<string, Outcome>;
  /** Nodes where it is promoted when the plan is done. */
  readonly promoted: Set<string>;
  /** Nodes where it is promoted now. */
  readonly promotedNow: Set<string>;
}

/** The nodes that a plan fences. Everything there stops, including what could not be stopped. */
export function fencedBy(plan: Schedule): ReadonlySet<string> {
  const fences = plan.graph.synapses.filter(({ action }) => action.operation === "stonith" && action.downed);
  return new Set(fences.flatMap(({ action }) => action.node ?? []));
}

function outcomesIn(plan: PrimitivePlan | undefined, fenced: ReadonlySet<string>): Outcomes {
  const outcomes = { runs: new Map<string, Outcome>(), promoted: new Set<string>(), promotedNow: new Set<string>() };
  const stops = (node: string) => fenced.has(node) || actsOn(plan, node, "stop", "migrate_to");
  const starts = (node: string) => actsOn(plan, node, "start", "migrate_from");
  for (const place of plan?.placements ?? []) {
    for (const node of place.activeOn) {
      outcomes.runs.set(node, stops(node) ? (place.node === node && starts(node) ? "restarted" : "gone") : "kept");
      if (place.promotedNow) outcomes.promotedNow.add(node);
      if (place.promotedNow && !actsOn(plan, node, "demote") && !stops(node)) outcomes.promoted.add(node);
    }
    const { node } = place;
    if (node === undefined || place.role === "Stopped") continue;
    if (!place.activeOn.includes(node) && starts(node)) outcomes.runs.set(node, "started");
    if (place.role === "Promoted" && actsOn(plan, node, "promote")) outcomes.promoted.add(node);
  }
  return outcomes;
}

/** Side effects, worst first. */
export function effectsOf(before: Schedule, after: Schedule, objective?: Objective): Effect[] {
  const old = byPrimitive(before);
  const next = byPrimitive(after);
  const wasFenced = fencedBy(before);
  const fenced = fencedBy(after);
  const list = [...new Set([...old.keys(), ...next.keys()])]
    .flatMap((id) => ofPrimitive(id, outcomesIn(old.get(id), wasFenced), outcomesIn(next.get(id), fenced)))
    .filter((effect) => objective === undefined || !isIntended(effect, objective));
  for (const node of fenced) if (!wasFenced.has(node)) list.push({ effect: "fences", node });
  return list.sort((one, other) => KINDS[other.effect].harm - KINDS[one.effect].harm);
}

function isIntended({ effect, resource = "", node, to }: Effect, objective: Objective): boolean {
  if (!objective.primitives.includes(resource)) return false;
  if (objective.goal === "absent") return node === objective.node && effect !== "restarts";
  return to === objective.node || (node === objective.node && effect !== "stops");
}

/**
 * The effects on one primitive, from its outcomes without the change (`old`) and with it (`next`). A node that it loses
 * is paired with one that it gains, which makes a move. Lost and gained promotions are paired likewise.
 */
function ofPrimitive(resource: string, old: Outcomes, next: Outcomes): Effect[] {
  const list: Effect[] = [];
  const nodes = new Set([...old.runs.keys(), ...next.runs.keys()]);
  const was = (node: string) => old.runs.get(node) ?? "absent";
  const is = (node: string) => next.runs.get(node) ?? "absent";
  const runs = (outcome: Outcome) => outcome !== "gone" && outcome !== "absent";

  const gained = [...nodes].filter((node) => !runs(was(node)) && runs(is(node)));
  for (const node of nodes) {
    if (is(node) === "restarted" && was(node) === "kept") list.push({ effect: "restarts", resource, node });
    if (!runs(was(node)) || runs(is(node))) continue;
    const to = gained.shift();
    // A resource that is not running yet merely starts elsewhere.
    if (was(node) === "started") {
      if (to === undefined) list.push({ effect: "waits", resource, node });
    } else list.push({ effect: to === undefined ? "stops" : "moves", resource, node, ...given({ to }) });
  }
  for (const node of gained) if (is(node) !== "kept") list.push({ effect: "starts", resource, node });

  const raised = [...next.promoted].filter((node) => !old.promoted.has(node));
  for (const node of old.promoted) {
    if (next.promoted.has(node)) continue;
    const to = raised.shift();
    const stays = old.promotedNow.has(node) && runs(is(node));
    // A stop or move already implies the demotion.
    if (to === undefined && stays) list.push({ effect: "demotes", resource, node });
    if (to !== undefined) list.push({ effect: "promotes", resource, node: to });
  }
  for (const node of raised) list.push({ effect: "promotes", resource, node });

  return list;
}

export function harmOf(effects: readonly Effect[]): number {
  return effects.reduce((sum, { effect }) => sum + KINDS[effect].harm, 0);
}

/** Further effects are only counted. */
const MAX_NAMED = 4;

/** "vm1 is left without a node; db restarts on n1". */
export function effectsText(effects: readonly Effect[]): string {
  const texts = effects.map((one) => KINDS[one.effect].text(one));
  if (texts.length <= MAX_NAMED + 1) return texts.join("; ");
  return `${texts.slice(0, MAX_NAMED).join("; ")}; and ${texts.length - MAX_NAMED} more resources stop, start or move`;
}
