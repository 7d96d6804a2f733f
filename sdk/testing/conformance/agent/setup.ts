// What the scenarios of a resource agent have in common: new worlds, and the way to the state in which each function begins.

import type { Notification } from "../../../resource-agent.ts";
import type { AGENT_RULES } from "../rules.ts";
import type { AgentBench, Verb } from "./harness.ts";

/** What scenarios can ask for. */
export interface Stage {
  /** The agent in a new world. `state`: what `ctx.state` holds. `anew`: its process has ended, and the module was loaded again. */
  readonly enter: (how?: { readonly state?: Map<string, string>; readonly anew?: boolean }) => Promise<AgentBench>;
  /** Whether the module can be loaded again. */
  readonly canBeAnew: boolean;
  /** One of each kind. */
  readonly notifications: readonly Notification[];
}

/** Throws Broken. */
export type Scenario = (stage: Stage) => Promise<void>;
/** Id of a rule. */
export type AgentRule = keyof typeof AGENT_RULES;

/** How a service gets to where a function begins, and what must be true when the function has succeeded. */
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
