// The rollouts of bundles, which replace their containers one at a time after a change. Only a plan tells the state of
// a rollout, so the coordinator publishes it in transient attributes of its own node.

import { oneLine } from "../one-line.ts";
import type { NodeStatus } from "../status/schema.ts";

/** A bundle with replicas that still run with an earlier configuration. */
export interface Rollout {
  readonly bundle: string;
  readonly state: "running" | "halted";
  /** The progress, or the cause of the halt and its remedy. */
  readonly text: string;
  /** Only in a plan: it is the turn of a replica to be replaced. */
  readonly advances?: boolean;
  /** Only in a plan: the containers that keep running with an earlier configuration during a halt. */
  readonly waiting?: readonly string[];
}

export const ROLLOUT_ATTRIBUTE = /^systole-rollout-(running|halted)-(.+)$/;
const MAX_TEXT_CHARACTERS = 1_000;

export function rolloutAttribute({ state, bundle }: Rollout): string {
  return `systole-rollout-${state}-${bundle}`;
}

export function publishedRollouts(nodes: readonly NodeStatus[]): Rollout[] {
  return Object.entries(nodes.find(({ coordinator }) => coordinator)?.attributes ?? {}).flatMap(([name, text]) => {
    const [, state, bundle] = ROLLOUT_ATTRIBUTE.exec(name) ?? [];
    if (bundle === undefined) return [];
    return { bundle, state: state === "halted" ? state : "running", text: oneLine(text, MAX_TEXT_CHARACTERS) };
  });
}
