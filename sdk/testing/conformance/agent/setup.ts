// Shared types of the resource agent scenarios, and the preconditions of each operation.

import type { Notification } from "../../../resource-agent.ts";
import type { AGENT_RULES } from "../rules.ts";
import type { AgentBench, Verb } from "./harness.ts";

export interface Stage {
  /** Creates the agent in a new fake world. `state`: initial `ctx.state`. `reloaded`: as after a restart of its process. */
  readonly enter: (how?: { readonly state?: Map<string, string>; readonly anew?: boolean }) => Promise<AgentBench>;
  readonly canBeAnew: boolean;
  readonly notifications: readonly Notification[];
}

/** Throws Violation. */
export type Scenario = (stage: Stage) => Promise<void>;
export type AgentRule = keyof typeof AGENT_RULES;

/** For each operation: the calls that precede it, and the state that must follow. */
export const COURSES: Readonly<
  Record<
    "start" | "stop" | "promote" | "demote",
    { before: readonly Verb[]; after: "running" | "promoted" | "stopped" }
  >
> = {
  start: { before: [], after: "running" },
  stop: { before: ["start"], after: "stopped" },
  promote: { before: ["start"], after: "promoted" },
  demote: { before: ["start", "promote"], after: "running" },
};

type Course = keyof typeof COURSES;

export function coursesOf({ spec }: AgentBench): Course[] {
  return spec.promotion === undefined ? ["start", "stop"] : ["start", "stop", "promote", "demote"];
}

export async function prepared(stage: Stage, course: Course): Promise<AgentBench> {
  const agent = await stage.enter();
  for (const verb of COURSES[course].before) await agent.succeeds("start-works", verb);
  return agent;
}
