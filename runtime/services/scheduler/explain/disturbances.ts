// What a plan does to resources that run, and why: a sentence each, for the history.

import type { ActionExplanation, InstanceExplanation, Reason, Schedule } from "../result.ts";

/** More in one plan are counted. */
const MAX_TOLD = 100;

/** One resource instance that does not stay as it is. */
export interface Disturbance {
  readonly text: string;
  readonly resource?: string;
  /** Where it runs before. */
  readonly node?: string;
}

/** Causes of a fence: the node does not respond. */
const LOST: ReadonlySet<string> = new Set(["node-lost", "manager-lost"]);
const STOPS: ReadonlySet<string> = new Set(["stop", "demote", "migrate_to"]);
const TELLING: ReadonlySet<string> = new Set([...STOPS, "start", "promote"]);

/** The plan must have been made with its reasons. */
export function disturbances(plan: Schedule): Disturbance[] {
  const fences = plan.explanation?.nodeActions ?? [];
  const lost = new Set(fences.filter(({ because }) => LOST.has(because[0]?.code ?? "")).map(({ node }) => node));
  const found = (plan.explanation?.instances ?? []).flatMap((instance) => disturbanceOf(instance, lost));
  const rest = found.length - MAX_TOLD;
  if (rest <= 0) return found;
  return [
    ...found.slice(0, MAX_TOLD),
    { text: `${rest} more resources are stopped, restarted or moved by the same plan` },
  ];
}

function disturbanceOf(instance: InstanceExplanation, lost: ReadonlySet<string | undefined>): Disturbance[] {
  const { resource, activeOn, node } = instance;
  const actions = instance.actions.filter(({ operation, state }) => TELLING.has(operation) && state !== "blocked");
  if (!actions.some(({ operation }) => STOPS.has(operation))) return [];
  // That a fence stops it says less than why it starts elsewhere.
  const because = actions.find(({ state, because }) => state === "planned" && because.length > 0) ?? actions[0];
  const [from = node] = activeOn;
  const why = because?.state === "implied" ? `, because ${from} is fenced` : reasonText(because?.because[0]);
  const isFailover = lost.has(from) && node !== undefined && node !== from;
  const text = isFailover
    ? `${resource} fails over from ${from} to ${node}: ${from} stopped responding`
    : `${resource} ${deed(instance, actions, from)}${why}`;
  return [{ text, resource, ...(from === undefined ? {} : { node: from }) }];
}

function deed({ node }: InstanceExplanation, actions: readonly ActionExplanation[], from: string | undefined): string {
  const does = (operation: string) => actions.some((action) => action.operation === operation);
  if (does("stop") || does("migrate_to")) {
    if (node === undefined || (node === from && !does("start"))) return `is stopped on ${from}`;
    return node === from ? `is restarted on ${node}` : `is moved from ${from} to ${node}`;
  }
  return does("promote") ? `is demoted and promoted on ${from}` : `is demoted on ${from}`;
}

function reasonText(reason: Reason | undefined): string {
  if (reason === undefined) return "";
  const [deeper] = reason.because ?? [];
  return `, because ${reason.text}${deeper === undefined ? "" : ` (${deeper.text})`}`;
}
