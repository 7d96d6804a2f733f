// Shared types and helpers of the conformance scenarios for resource agents, such as bringing an agent into the state
// before an operation.

import type { Notification } from "../../../resource-agent.ts";
import type { FakeWorld } from "../../fakes.ts";
import type { CapabilityCall } from "../capability-call.ts";
import { type CallOptions, type ParameterValues, withEachFault } from "../harness.ts";
import type { Fault } from "../recorded-context.ts";
import type { AGENT_RULES } from "../rules.ts";
import type { AgentHarness, Verb } from "./harness.ts";

export interface ScenarioContext {
  /**
   * Creates the agent in a new fake world. `state`: initial `ctx.state`. `reloaded`: as after a restart of its process.
   */
  readonly enter: (how?: {
    readonly state?: Map<string, string>;
    readonly reloaded?: boolean;
    /** Replaces the world of the setup. */
    readonly world?: FakeWorld;
    readonly params?: ParameterValues;
  }) => Promise<AgentHarness>;
  /** Whether the plugin has a file from which `reloaded` can load a fresh instance. */
  readonly canReload: boolean;
  readonly notifications: readonly Notification[];
}

/** Checks one rule. Throws Violation if the agent breaks it. */
export type Scenario = (context: ScenarioContext) => Promise<void>;
export type Scenarios = Readonly<Partial<Record<keyof typeof AGENT_RULES, Scenario>>>;

/** For each operation: the calls that precede it, and the state that must follow. */
export const OPERATIONS: Readonly<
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

type Operation = keyof typeof OPERATIONS;

export function operationsOf({ spec }: AgentHarness): Operation[] {
  return spec.promotion === undefined ? ["start", "stop"] : ["start", "stop", "promote", "demote"];
}

/**
 * Creates the agent in a new fake world, and runs what precedes the operation. So "stop" gives a running service, and
 * "demote" a promoted one.
 */
export async function prepareFor(context: ScenarioContext, operation: Operation): Promise<AgentHarness> {
  const agent = await context.enter();
  for (const verb of OPERATIONS[operation].before) await agent.expectSuccess("start-works", verb);
  return agent;
}

/** Yields a running service, and then a promoted one if the agent has that role. */
export async function* inEachRole(context: ScenarioContext): AsyncIterable<AgentHarness> {
  const agent = await prepareFor(context, "stop");
  yield agent;
  if (agent.spec.promotion !== undefined) yield await prepareFor(context, "demote");
}

/** `withEachFault` for a function of an agent. */
export function faultedCalls(
  prepare: () => AgentHarness | Promise<AgentHarness>,
  verb: Verb,
  faultOf: Fault | ((request: CapabilityCall) => Fault),
  options?: CallOptions,
) {
  return withEachFault(faultOf, prepare, (agent, fault) => agent.call(verb, { ...options, fault }));
}

/**
 * The options of a call with invented parameters or faults. Its timeout is short, because the call may wait in vain.
 */
export const TRIAL = { isTrial: true, timeoutMs: 5_000 } as const;

/** A process that a dead daemon has left. */
export const WORKER_PID = 4_711;
