// Scenarios for operator requests: switchover vetoes and actions.

import { Violation } from "../finding.ts";
import type { AgentHarness } from "./harness.ts";
import type { AgentRule, Scenario } from "./setup.ts";

function isSentence(answer: unknown): boolean {
  return typeof answer === "string" && answer.trim() !== "";
}

/** The state that a veto must not change, keyed by its name in a finding. */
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

export const VETO_SCENARIOS: Readonly<Partial<Record<AgentRule, Scenario>>> = {
  async "veto-changes-nothing"({ enter }) {
    const agent = await enter();
    const { promotion } = agent.spec;
    const work = promotion?.veto;
    if (work === undefined) return;
    await agent.start();
    await agent.expectSuccess("promote-works", "promote");
    for (const target of ["node2", undefined]) {
      const before = snapshot(agent);
      const { outcome } = await agent.harness.call("veto", work, (ctx) =>
        promotion?.veto?.(ctx, { target, isPreview: true }),
      );
      const [changed] = [...snapshot(agent)].find(([name, part]) => before.get(name) !== part) ?? [];
      if (changed !== undefined) throw new Violation("veto-changes-nothing", `\`veto\` changed ${changed}`, { work });
      if (outcome.answer !== undefined && !isSentence(outcome.answer))
        throw new Violation("veto-changes-nothing", `\`veto\` answered ${JSON.stringify(outcome.answer)}`, { work });
    }
    await agent.expectState("veto-changes-nothing", "promoted", "after `veto`");
  },
};

/** An action may fail, because the kit does not know its preconditions. */
export const ACTION_SCENARIOS: Readonly<Partial<Record<AgentRule, Scenario>>> = {
  async "actions-answer"({ enter }) {
    for (const [name, action] of Object.entries((await enter()).spec.actions ?? {})) {
      const agent = await enter();
      const called = `actions.${name}`;
      await agent.start();
      const { outcome } = await agent.harness.call(called, action.run, (ctx) => action.run(ctx));
      if (!("error" in outcome) && !isSentence(outcome.answer)) {
        const answer = JSON.stringify(outcome.answer) ?? "nothing";
        throw new Violation("actions-answer", `\`${called}\` answered ${answer}`, { work: action.run });
      }
      await agent.expectSuccess("actions-answer", "stop", ` after \`${called}\``);
      await agent.expectState("actions-answer", "stopped", `after \`${called}\` and \`stop\``);
    }
  },
};
