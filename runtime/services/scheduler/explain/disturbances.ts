// Describes how a plan disrupts running resources and why, one sentence each, for the event history.

import { given } from "../../../kernel/objects.ts";
import type { InstanceExplanation, Reason, Schedule } from "../result.ts";
import { does } from "./action-explanation.ts";

/** The most disturbances that are described. Further ones are only counted. */
const MAX_LISTED = 100;

export interface Disturbance {
  readonly text: string;
  readonly resource?: string;
  /** The node on which it ran. */
  readonly node?: string;
}

/** Fencing causes that mean the node stopped responding. */
const LOST: ReadonlySet<string> = new Set(["node-lost", "manager-lost"]);
const REPORTED: ReadonlySet<string> = new Set(["stop", "demote", "migrate_to", "start", "promote"]);

/** The plan must have been computed with `explain`. */
export function disturbances(plan: Schedule): Disturbance[] {
  const fences = plan.explanation?.nodeActions ?? [];
  const lost = new Set(fences.filter(({ because }) => LOST.has(because[0]?.code ?? "")).map(({ node }) => node));
  const found = (plan.explanation?.instances ?? []).flatMap((instance) => disturbanceOf(instance, lost));
  const rest = found.length - MAX_LISTED;
  const text = `${rest} more resources are stopped, restarted or moved by the same plan`;
  return rest > 0 ? [...found.slice(0, MAX_LISTED), { text }] : found;
}

function disturbanceOf(instance: InstanceExplanation, lost: ReadonlySet<string | undefined>): Disturbance[] {
  const { resource, activeOn } = instance;
  const actions = instance.actions.filter(({ operation, state }) => REPORTED.has(operation) && state !== "blocked");
  if (!does(instance, "stop", "demote", "migrate_to")) return [];
  // The stop that cleans up after a live migration disturbs nothing.
  if (actions.every(({ operation, node }) => operation === "stop" && !activeOn.includes(node ?? ""))) return [];

  const kept = actions.find(({ because }) => because[0]?.code === "expected")?.node;
  if (kept !== undefined) return surplusStops(instance, kept);

  // The reason for the start elsewhere is more informative than the stop implied by fencing.
  const because = actions.find(({ state, because }) => state === "planned" && because.length > 0) ?? actions[0];
  const [from = instance.node] = activeOn;
  // It may be assigned to a node where its start is blocked.
  const to = does(instance, "start", "migrate_to") ? instance.node : undefined;
  const why = because?.state === "implied" ? `, because ${from} is to be fenced` : reasonText(because?.because[0]);
  // Nothing stops it before the fence has succeeded.
  if (to === undefined && because?.state === "implied")
    return [given({ text: `${resource} will be down once ${from} is fenced`, resource, node: from })];

  const isFailover = lost.has(from) && to !== undefined && to !== from;
  const text = isFailover
    ? `${resource} fails over from ${from} to ${to}: ${from} stopped responding`
    : `${resource} ${formatDisturbance(instance, from, to)}${why}`;
  return [given({ text, resource, node: from })];
}

/** With multiple-active=stop_unexpected, the copy on `kept` is not touched. */
function surplusStops({ resource, actions }: InstanceExplanation, kept: string): Disturbance[] {
  return actions
    .filter(({ operation, state, node }) => operation === "stop" && state !== "blocked" && node !== kept)
    .map(({ node, because }) => {
      const text = `${resource} stays on ${kept} and is stopped on ${node}${reasonText(because[0])}`;
      return given({ text, resource, node });
    });
}

function formatDisturbance(instance: InstanceExplanation, from?: string, to?: string): string {
  if (does(instance, "stop", "migrate_to")) {
    if (to === undefined) return `is stopped on ${from}`;
    return to === from ? `is restarted on ${to}` : `is moved from ${from} to ${to}`;
  }
  return does(instance, "promote") ? `is demoted and promoted on ${from}` : `is demoted on ${from}`;
}

function reasonText(reason: Reason | undefined): string {
  if (reason === undefined) return "";
  const [deeper] = reason.because ?? [];
  return `, because ${reason.text}${deeper === undefined ? "" : ` (${deeper.text})`}`;
}
