// Conformance kit for resource agents: `testResourceAgent(agent, { ... })`.

import type { Plugin } from "../plugin.ts";
import type { AnyResourceAgentSpec, Notification, UnknownState } from "../resource-agent.ts";
import { declarationsOf } from "./conformance/agent/daemon-world.ts";
import { DECLARATION_SCENARIOS } from "./conformance/agent/declarations.ts";
import { DOUBLE_PRIMARY_SCENARIOS, DOUBLE_RUN_SCENARIOS } from "./conformance/agent/double-runs.ts";
import {
  CHANGE_SCENARIOS,
  MIGRATION_SCENARIOS,
  PARAMETER_SCENARIOS,
  RELOAD_SCENARIOS,
  RELOADABLE_SCENARIOS,
} from "./conformance/agent/features.ts";
import { AgentHarness, type Observation, type ResourceAgentSetup, type Verb } from "./conformance/agent/harness.ts";
import { NODE_SCENARIOS } from "./conformance/agent/nodes.ts";
import { OUTAGE_SCENARIOS } from "./conformance/agent/outages.ts";
import { READINESS_SCENARIOS } from "./conformance/agent/preflight.ts";
import { outageAdvice } from "./conformance/agent/remote-outage.ts";
import {
  ACTION_SCENARIOS,
  PREFLIGHT_SCENARIOS,
  VETO_SCENARIOS,
  WATCH_SCENARIOS,
} from "./conformance/agent/requests.ts";
import { AGENT_SCENARIOS, PROMOTION_SCENARIOS } from "./conformance/agent/scenarios.ts";
import type { AgentWorld } from "./conformance/agent/service.ts";
import type { Scenario, ScenarioContext, Scenarios } from "./conformance/agent/setup.ts";
import { worldFactoryOf } from "./conformance/agent/worlds.ts";
import { checkDefinition, checkPromotion } from "./conformance/definition.ts";
import type { Rule } from "./conformance/finding.ts";
import { loadAsNode } from "./conformance/load.ts";
import { registerReport } from "./conformance/register.ts";
import { type ConformanceReport, findingsIn, runChecks } from "./conformance/report.ts";
import { AGENT_RULES } from "./conformance/rules.ts";
import { filledParameters } from "./parameters.ts";

type Agent = Plugin<"resource-agent", AnyResourceAgentSpec<UnknownState>>;

/** Builds a notification for testing `notify`. Omitted lists are empty. */
export function exampleNotification(
  type: Notification["type"],
  operation: Notification["operation"],
  lists: Partial<Omit<Notification, "type" | "operation">> = {},
): Notification {
  const none = { starting: [], stopping: [], promoting: [], demoting: [], active: [], promoted: [] };
  return { type, operation, ...none, meta: { notify_type: type, notify_operation: operation }, ...lists };
}

/** One notification of each kind, about an instance on another node. */
function notifications(): Notification[] {
  const lists = { start: "starting", stop: "stopping", promote: "promoting", demote: "demoting" } as const;
  const operations = ["start", "stop", "promote", "demote"] as const;
  const instances = ["node1", "node2"].map((node) => ({ instance: "resource1", node }));
  return (["pre", "post"] as const).flatMap((type) =>
    operations.map((operation) =>
      exampleNotification(type, operation, { active: instances, [lists[operation]]: instances.slice(1) }),
    ),
  );
}

/** The scenarios in their order, and whether they apply to the agent. */
function featuresOf(spec: AnyResourceAgentSpec<UnknownState>): (readonly [Scenarios, boolean])[] {
  const { promotion, migration, reload, reloadable, notify, actions, watch, preflight } = spec;
  return [
    [AGENT_SCENARIOS, true],
    [PROMOTION_SCENARIOS, promotion !== undefined],
    [VETO_SCENARIOS, (promotion?.veto ?? promotion?.vetoStop) !== undefined],
    [WATCH_SCENARIOS, watch !== undefined],
    [PREFLIGHT_SCENARIOS, preflight !== undefined],
    [ACTION_SCENARIOS, actions !== undefined],
    [RELOAD_SCENARIOS, reload !== undefined || notify !== undefined],
    [RELOADABLE_SCENARIOS, reload === undefined && reloadable !== undefined],
    [MIGRATION_SCENARIOS, migration !== undefined],
    [PARAMETER_SCENARIOS, true],
    [DOUBLE_RUN_SCENARIOS, true],
    [OUTAGE_SCENARIOS, true],
    [DECLARATION_SCENARIOS, declarationsOf(spec) !== undefined],
    [DOUBLE_PRIMARY_SCENARIOS, promotion !== undefined],
    [READINESS_SCENARIOS, preflight !== undefined],
    [CHANGE_SCENARIOS, reload !== undefined],
    [NODE_SCENARIOS, true],
  ];
}

function scenariosOf(spec: AnyResourceAgentSpec<UnknownState>): [string, Scenario][] {
  return featuresOf(spec).flatMap(([scenarios, applies]) => (applies ? Object.entries(scenarios) : []));
}

/** Omits the rules for features that the agent lacks. */
function rulesOf(spec: AnyResourceAgentSpec<UnknownState>): Readonly<Record<string, Rule>> {
  const omitted = featuresOf(spec).flatMap(([scenarios, isPresent]) => (isPresent ? [] : Object.keys(scenarios)));
  return Object.fromEntries(Object.entries(AGENT_RULES).filter(([rule]) => !omitted.includes(rule)));
}

/**
 * Advises an agent with `notify` to declare it in `cloneMeta`. This is no rule: an agent that also works without
 * notifications may leave the choice to its users.
 */
function adviceFor({ notify, cloneMeta }: AnyResourceAgentSpec<UnknownState>): string[] {
  if (notify === undefined || cloneMeta?.["notify"] !== undefined) return [];
  return [
    '`notify` is only called in a clone with notify=true. Declare `cloneMeta: { notify: "true" }`: commands then set it, and `status` flags a clone without it.',
  ];
}

function adviceOnLateness(verb: Verb): string {
  return `\`${verb}\` returned before it took effect. The cluster then repeats \`monitor\`, but reports a later error only as a timeout. Wait in \`${verb}\`, with \`pollUntil\`.`;
}

/** Runs the conformance scenarios of a resource agent and returns the report. */
export async function conformResourceAgent(agent: Agent, setup: ResourceAgentSetup = {}): Promise<ConformanceReport> {
  const loaded = await loadAsNode(agent, agent.spec.monitor);
  const { spec } = loaded.plugin;
  const params = filledParameters(spec.parameters, setup.parameters ?? {});
  const { monitor, start, stop } = spec;
  const load = async (): Promise<AnyResourceAgentSpec<UnknownState>> => (await loaded.reload?.())?.spec ?? spec;
  const lateOperations = new Map<Verb, Observation>();
  const subject = { spec, original: spec, setup, params, state: undefined, lateOperations };

  let createWorld: (() => AgentWorld) | undefined;
  const context: ScenarioContext = {
    async enter({ state, reloaded = false, world, params: values = params } = {}) {
      createWorld ??= await worldFactoryOf(subject);
      const fake = world ?? createWorld();
      return new AgentHarness({ ...subject, spec: reloaded ? await load() : spec, params: values, state, fake });
    },
    canReload: loaded.reload !== undefined,
    notifications: notifications(),
  };

  const report = await runChecks(
    `resource agent ${spec.name}`,
    AGENT_RULES,
    [
      ["is-well-defined", async () => checkDefinition(loaded.plugin, "resource-agent", { monitor, start, stop })],
      ["promotion-is-whole", async () => checkPromotion(spec.promotion)],
      ...loaded.checks,
      ...scenariosOf(spec).map(([rule, runCheck]) => [rule, async () => await runCheck(context)] as const),
    ],
    setup,
  );

  const advice = [...(report.advice ?? []), ...adviceFor(spec)];
  if (findingsIn(report).length === 0)
    advice.push(...[...lateOperations.keys()].map(adviceOnLateness), ...(await outageAdvice(context)));
  return advice.length === 0 ? report : { ...report, advice };
}

/** Registers one test per conformance rule that applies to the agent. */
export function testResourceAgent(agent: Agent, setup: ResourceAgentSetup = {}): void {
  registerReport(`resource agent ${agent.spec.name}`, rulesOf(agent.spec), (overrides) =>
    conformResourceAgent(agent, { ...setup, ...overrides }),
  );
}
