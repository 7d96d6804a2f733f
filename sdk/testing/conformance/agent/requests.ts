// Conformance scenarios for the agent functions that are not operations: `veto`, `watch`, `preflight` and operator
// actions.

import { isAgentError } from "../../../errors.ts";
import { isSentence, parsePreflightResult } from "../../../preflight-result.ts";
import { parseWatches } from "../../../watch.ts";
import { formatCall } from "../capability-call.ts";
import { recordEvidence, violation } from "../evidence.ts";
import type { PluginFunction } from "../finding.ts";
import { type KitContext, messageOf } from "../harness.ts";
import type { AgentHarness } from "./harness.ts";
import type { Scenarios } from "./setup.ts";

type Invocation = (ctx: KitContext) => unknown;

/** The capabilities that a node refuses in a preflight. */
const CHANGES =
  /^(state\.(set|remove)|fs\.(write|remove|make|rename|chmod|chown|flush|probeWrites|create|overwrite|changeMode|unlink|move|hardLink|symbolicLink|copy)|daemon\.(start|signal|stop)|attributes\.(set|remove)|network\.(add|remove|announce|replaceRoutes)|record\.replace|processes\.(kill|signal)|schedule\.recheck|promotionScore)/;

/** The state that a veto, a watch or a preflight must not change, keyed by its name in a finding. */
function snapshot({ harness: { world, state }, truth }: AgentHarness): Map<string, string> {
  const parts = {
    "the service": [world.daemon(), world.signals, truth?.state()],
    "a file": [...world.files],
    "`ctx.state`": [...state],
    "the record": [world.record.value],
    "an attribute": [...world.attributes],
    "the promotion score": [world.promotionScores.at(-1)],
  };
  return new Map(Object.entries(parts).map(([name, part]) => [name, JSON.stringify(part)]));
}

async function expectNoChange(agent: AgentHarness, name: string, work: PluginFunction, invoke: Invocation) {
  const before = snapshot(agent);
  const { call, outcome } = await agent.harness.call(name, work, invoke);

  const refused = name === "preflight" ? call.requests.find((request) => CHANGES.test(request.name)) : undefined;
  if (refused !== undefined) throw violation(`\`${name}\` called \`${formatCall(refused)}\``, refused.trace);
  for (const [part, text] of snapshot(agent))
    if (before.get(part) !== text) throw violation(`\`${name}\` changed ${part}`, work);
  return outcome;
}

async function expectHarmless(agent: AgentHarness, name: "veto" | "vetoStop", invoke: Invocation): Promise<void> {
  const work = agent.spec.promotion?.[name];
  if (work === undefined) return;

  const outcome = await expectNoChange(agent, name, work, invoke);
  if (outcome.answer !== undefined && !isSentence(outcome.answer))
    throw violation(`\`${name}\` returned ${JSON.stringify(outcome.answer)}`, work);
}

export const VETO_SCENARIOS: Scenarios = {
  async "veto-changes-nothing"({ enter }) {
    const agent = await enter();
    const { promotion } = agent.spec;
    await agent.start();
    await agent.expectSuccess("promote-works", "promote");

    for (const target of ["node2", undefined])
      await expectHarmless(agent, "veto", (ctx) => promotion?.veto?.(ctx, { target, isPreview: true }));
    await expectHarmless(agent, "vetoStop", (ctx) => promotion?.vetoStop?.(ctx, { nodes: ["node2"] }));
    await agent.expectState("veto-changes-nothing", "promoted", "after `veto`");
  },
};

export const WATCH_SCENARIOS: Scenarios = {
  async "watch-answers"({ enter }) {
    const agent = await enter();
    const work = agent.spec.watch;
    if (work === undefined) return;
    await agent.start();

    const outcome = await expectNoChange(agent, "watch", work, (ctx) => agent.spec.watch?.(ctx));
    try {
      if ("error" in outcome) throw outcome.error;
      parseWatches(outcome.answer);
    } catch (error) {
      throw violation(`\`watch\` failed: ${messageOf(error)}`, work);
    }
  },
};

export const PREFLIGHT_SCENARIOS: Scenarios = {
  async "preflight-changes-nothing"({ enter }) {
    const agent = await enter();
    const work = agent.spec.preflight;
    if (work === undefined) return;

    const outcome = await expectNoChange(agent, "preflight", work, (ctx) => agent.spec.preflight?.(ctx));
    // The fake world may lack what the agent looks for.
    if (isAgentError(outcome.error)) return;
    if ("error" in outcome) throw violation(`\`preflight\` failed: ${messageOf(outcome.error)}`, work);
    if (parsePreflightResult(outcome.answer) === undefined)
      throw violation(`\`preflight\` returned ${JSON.stringify(outcome.answer) ?? "nothing"}`, work);
  },
};

/** An action is allowed to fail, because the kit does not know its preconditions. */
export const ACTION_SCENARIOS: Scenarios = {
  async "actions-answer"({ enter }) {
    for (const [name, action] of Object.entries((await enter()).spec.actions ?? {})) {
      const agent = await enter();
      const called = `actions.${name}`;
      await agent.start();
      const { outcome } = await agent.harness.call(called, action.run, (ctx) => action.run(ctx));
      if (!("error" in outcome) && !isSentence(outcome.answer)) {
        const answer = JSON.stringify(outcome.answer) ?? "nothing";
        throw violation(`\`${called}\` returned ${answer}`, action.run);
      }
      if (!("error" in outcome)) recordEvidence();

      await agent.expectSuccess("actions-answer", "stop", ` after \`${called}\``);
      await agent.expectState("actions-answer", "stopped", `after \`${called}\` and \`stop\``);
    }
  },
};
